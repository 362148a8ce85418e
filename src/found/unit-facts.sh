# Functions of find-etcd.sh that describe the unit in which an etcd runs.

. ./related-units.sh
# With cgroup v2, an unused hierarchy of v1 is still listed if anything on the same kernel has mounted it, such as an old container.
control_group_of() {
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then hierarchy=0:; else hierarchy='[0-9]*:name=systemd\|0:'; fi
  sed -n "s/^\($hierarchy\):\(.*\)\$/\2/p" "$1/cgroup" 2>/dev/null | head -n 1
}
# The unit of a script that runs this etcd in a container of the same name, as kubespray does.
wrapper_of() {
  name=$(lines_of "$process/environ" | sed -n 's/^ETCD_NAME=//p')
  for unit in $(systemctl list-units --plain --no-legend --state=active 'etcd*.service' 2>/dev/null | sed 's/ .*//'); do
    script=$(systemctl show "$unit" -p ExecStart | sed -n 's/.*{ path=\([^ ;]*\).*/\1/p')
    if [ "$name" ] && grep -qsE -- "--name[= ]$name( |\$)" "$script"; then echo "$unit"; return; fi
  done
}
unit_facts() { # name of a unit, its control group
  # The queries below may fail for a property that this systemd lacks. If it does not answer at all, the unit would seem empty.
  systemctl show "$1" -p LoadState >/dev/null || { echo "systemd does not answer about $1" >&2; exit 1; }
  echo "unit $1"
  systemctl show "$1" -p UnitFileState -p Type -p MainPID -p DynamicUser 2>/dev/null | sed 's/=/ /'
  fragment=$(property "$1" FragmentPath)
  [ ! -s "$fragment" ] || echo "FragmentPath $fragment"
  # A drop-in for all services applies to our unit too.
  unit_files "$1" | grep -v '/service\.d/' | directives | sed 's/^/directive /'
  # Another unit may order itself before this one.
  echo "after $(property "$1" After)"
  sed -z 's/=.*//; s/^/variable /' "$process/environ" 2>/dev/null | tr '\0' '\n'
  # Only the programs are printed, because their arguments may contain a password.
  systemctl show "$1" -p ExecCondition -p ExecStartPre -p ExecStartPost 2>/dev/null | sed -n 's/^\([A-Za-z]*\)={ path=\([^ ;]*\).*/hook \1=\2/p'
  # Commands that only end etcd or its container are left out.
  systemctl show "$1" -p ExecStop -p ExecStopPost 2>/dev/null | sed -nE '
    s/ ; ignore_errors=.*//
    /argv\[\]=([^ ]*sh -c )?([^ ]*\/)?(p?kill|killall|start-stop-daemon|sleep|true)( [^;&|`]*)?$/d
    /argv\[\]=([^ ]*\/)?(docker|podman|nerdctl) (stop|kill|rm) /d
    /argv\[\]=\/etc\/(rc\.d\/)?init\.d\/[^ ]* stop$/d
    s/^([A-Za-z]*)=\{ path=([^ ;]*).*/stop \1=\2/p'
  related_units "$1" | sed 's/^/related /'
  tasks_in "$2"
}
# Prints "task PID PARENT PROGRAM NAME" for each process of a control group.
tasks_in() {
  [ "$1" ] || return 0
  # shellcheck disable=SC2013 # Paths without spaces
  for task in $(grep -lsF -- ":$1" /proc/[0-9]*/cgroup | head -n 200); do
    task=${task%/cgroup}
    case $(control_group_of "$task") in "$1" | "$1"/*) ;; *) continue ;; esac
    # A process that has ended has no arguments.
    first=$(lines_of "$task/cmdline" | head -n 1)
    [ "$first" ] || continue
    first=${first%% *}
    echo "task ${task#/proc/} $(sed -n 's/^PPid:[[:space:]]*//p' "$task/status" 2>/dev/null) ${first##*/} $(cat "$task/comm" 2>/dev/null)"
  done
}
# The variables that a unit would give to a new process.
environment_of_unit() {
  property "$1" Environment | grep -oE '"([^"\\]|\\.)*"|[^ ]+' | without_quotes
  environment_files "$1" | while IFS='' read -r pattern; do
    (IFS=''; for file in $pattern; do variables_in "$file"; done)
  done
}
