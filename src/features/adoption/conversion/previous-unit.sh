# Functions that end the unit `$tool` of a found etcd, and start it again. If other units are related to it, it stays active as a placeholder
# that runs nothing. Otherwise it is masked. Each function can run again after an interruption.

. ../../../found/related-units.sh
units=/etc/systemd/system
# systemd applies drop-ins in the order of their names, and this one must be the last.
drop_in=$units/$tool.d/zzz-etcd-deploy.conf
is_masked() { [ "$(readlink "$units/$tool")" = /dev/null ]; }
is_placeholder() { grep -qs '^RemainAfterExit=yes' "$drop_in"; }
is_kept() { [ -e "$adopted/unit" ] || [ -L "$adopted/unit" ]; }
write_drop_in() { # lines
  (umask 022; mkdir -p "${drop_in%/*}" && printf '%s\n' "# Written by etcd-deploy adopt: etcd runs as $unit. adopt --revert removes this file." "$@" >"$drop_in.new") &&
    move_file "$drop_in.new" "$drop_in"
}

end_unit() {
  if is_placeholder || { ! is_masked && ! is_kept && [ "$(related_units "$tool")" ]; }; then leave_placeholder; else mask_unit; fi
}
# The unit is not disabled, as that would also disable the units in its `Also=`.
mask_unit() {
  systemctl stop "$tool" || ! systemctl is-active -q "$tool" || return 1
  # Ansible and others replace the mask by their file, but keep a drop-in.
  write_drop_in '[Unit]' "ConditionPathExists=!$adopted/adopted.json" || return 1
  # A unit of our own directory can be masked only after its file has left it.
  if ! is_masked && { [ -e "$units/$tool" ] || [ -L "$units/$tool" ]; }; then carry "$units/$tool" "$adopted/unit" || return 1; fi
  ln -sfn /dev/null "$units/$tool" && systemctl daemon-reload
}
# A stop would also stop every unit with Requires, BindsTo or PartOf. A restart that ignores dependencies reaches none of them.
leave_placeholder() {
  set -- '[Unit]' "Description=placeholder for $unit" "After=$unit" '[Service]' Type=simple RemainAfterExit=yes Restart=no WatchdogSec=0 \
    PIDFile= ExecCondition= ExecStartPre= ExecStart= ExecStart=-/bin/true ExecStartPost= ExecReload= ExecReload=-/bin/true \
    StateDirectory= LogsDirectory= EnvironmentFile=
  if ! grep -qs '^ExecStop=' "$drop_in"; then
    # The commands that stop the previous etcd still need their variables.
    write_drop_in "$@" "$(environment_files "$tool" | sed 's/%/%%/g; s/^/EnvironmentFile=-/')" && systemctl daemon-reload || return 1
    case $(systemctl show "$tool" -p ExecStart) in *path=/bin/true*) ;; *) echo "another drop-in overrides $drop_in" >&2; return 1 ;; esac
    systemctl restart --job-mode=ignore-dependencies "$tool" || return 1
  fi
  write_drop_in "$@" ExecStop= ExecStopPost= User= Group= WorkingDirectory=/ && systemctl daemon-reload
}

start_unit() {
  how=start is_disabled=''
  if is_placeholder && systemctl is-active -q "$tool"; then how='restart --job-mode=ignore-dependencies'; fi
  if is_masked; then : >"$adopted/was-masked"; rm -f -- "$units/$tool"; fi
  if is_kept; then carry "$adopted/unit" "$units/$tool"; fi
  # An earlier release also moved the drop-ins away, and disabled the unit.
  if [ -e "$adopted/unit.d" ]; then cp -aT -- "$adopted/unit.d" "$units/$tool.d" && save_changes && rm -rf -- "$adopted/unit.d"; fi
  rm -f -- "$drop_in"; rmdir -- "${drop_in%/*}" 2>/dev/null || :
  systemctl daemon-reload
  [ ! -e "$adopted/enabled" ] || systemctl enable -q "$tool" || is_disabled=yes
  # After an interruption, the drop-in may be gone while the placeholder is still active.
  if [ "$(systemctl show "$tool" -p SubState)" = SubState=exited ]; then how='restart --job-mode=ignore-dependencies'; fi
  systemctl reset-failed "$tool" 2>/dev/null || :
  # A unit of Type=notify is ready only with quorum, so this must not wait for it.
  # shellcheck disable=SC2086 # A command and its option
  systemctl $how --no-block "$tool" || return 1
  [ ! -e "$adopted/was-masked" ] || start_blocked_units
  [ -z "$is_disabled" ] || { echo "$tool was started, but could not be enabled" >&2; return 1; }
}
# An enabled unit that requires a masked one could not run until now.
start_blocked_units() {
  for blocked in $(systemctl show "$tool" -p RequiredBy -p BoundBy | sed 's/^[^=]*=//'); do
    [ "$(systemctl is-enabled "$blocked" 2>/dev/null)" != enabled ] || systemctl start --no-block "$blocked" || :
  done
}
