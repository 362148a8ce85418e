# Functions that stop and start the member's `$unit` with care for other units. They need the lock of the host, whose directory holds:
#   dependents          the units that our stop has taken down, until they run again
#   stopped-by-a-run    while it exists, a condition of the unit skips every start; the end of the lock removes it
. ../../observe/member/dependents.sh

dependents_record=${ed_lock_dir:-/nonexistent}/dependents stopped_mark=${ed_lock_dir:-/nonexistent}/stopped-by-a-run
# shellcheck disable=SC2034 # Scripts that source this use it
record_over_reboot=/var/lib/etcd-deploy/${unit%.service}/dependents
# With this option, systemd passes a stop or restart on to no unit. Only those with BindsTo= still follow a stop.
alone=--job-mode=ignore-requirements

# Before a stop or restart: sets `dependents` to the units that must run afterwards, and records them for a run that resumes.
record_dependents() {
  _facts=$(systemctl show "$unit" -p "$stop_links") || return
  dependents=$(stopped_dependents "$dependents_record" && running_dependents "$unit" "$_facts") || return
  _write_record "$dependents"
}
# After a stop. Whoever stops one of the other units later wants it to stay stopped.
forget_spared_dependents() {
  [ -f "$dependents_record" ] || return 0
  _stopped=$(stopped_dependents "$dependents_record") || return
  dependents=''
  _write_record "$_stopped"
}
_write_record() { # lines
  if [ "$1" ] && [ "${ed_lock_dir:-}" ]; then printf '%s\n' "$1" >"$dependents_record"
  elif [ -e "$dependents_record" ]; then rm -f -- "$dependents_record"; fi
}

keep_stopped() {
  [ "${ed_lock_dir:-}" ] || return 0
  : >"$stopped_mark"
  # A unit gets a newer text only with a restart. Until then, a drop-in adds the condition, and ends with the lock too.
  [ -f "/etc/systemd/system/$unit" ] && ! grep -qF "$stopped_mark" "/etc/systemd/system/$unit" || return 0
  _drop_in=/run/systemd/system/$unit.d/stopped.etcd-deploy.conf
  printf '%s\n' "$_drop_in" >"$ed_lock_dir/temps.stopped"
  (umask 022; mkdir -p -- "${_drop_in%/*}" && printf '[Unit]\nConditionPathExists=!%s\n' "$stopped_mark" >"$_drop_in") && systemctl daemon-reload
}
allow_start() { [ ! -e "$stopped_mark" ] || rm -f -- "$stopped_mark" "/run/systemd/system/$unit.d/stopped.etcd-deploy.conf"; }

stop_unit() { record_dependents && keep_stopped && await_stop && forget_spared_dependents; }
# Each start of a unit that wants the member cancels the job of the stop, although the process goes on to end.
await_stop() {
  _tries=20
  until _answer=$(systemctl stop "$unit" "$alone" 2>&1); do
    case $(systemctl show "$unit" -p ActiveState) in
    *=inactive | *=failed) return 0 ;;
    *=deactivating) ;;
    *) [ "$_tries" -gt 0 ] || { printf '%s\n' "$_answer" >&2; return 1; }; _tries=$((_tries - 1)) ;;
    esac
    sleep 0.1
  done
}

# Prints the names of the units that must run once the member does.
dependents_to_start() { { stopped_dependents "$dependents_record"; printf '%s\n' "${dependents:-}"; } | sed -n 's/ [0-9]*$//p' | sort -u; }
# For a script that does not wait for the member.
queue_start() {
  allow_start
  # shellcheck disable=SC2046 # One unit a word
  systemctl start --no-block -- "$unit" $(dependents_to_start)
}
