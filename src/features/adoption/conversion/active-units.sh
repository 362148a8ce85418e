# Functions that record which other units are active before a member changes its unit, and find those that have stopped since.

active_units() { systemctl list-units --plain --no-legend --full --state=active --type=service,socket,timer,path,target | sed 's/ .*//' | sort; }
record_active_units() {
  active_units | { grep -vxF -e "$unit" -e "$tool" || :; } >"$adopted/units.new"
  move_file "$adopted/units.new" "$adopted/units"
}
# Before a resumed run changes anything: a unit that was stopped or has ended since the interruption must not be started.
forget_stopped_units() {
  [ -e "$adopted/units" ] || return 0
  systemctl list-units --plain --no-legend --full --state=active,activating,failed | sed 's/ .*//' | sort | comm -12 - "$adopted/units" >"$adopted/units.new"
  move_file "$adopted/units.new" "$adopted/units"
}
lost_units() {
  [ -e "$adopted/units" ] || return 0
  active_units | comm -13 - "$adopted/units" | while read -r other; do
    facts=" $(systemctl show "$other" -p ActiveState -p Type -p TriggeredBy -p UnitFileState -p Transient -p Requires -p BindsTo -p PartOf -p Wants -p After | tr '\n' ' ')"
    # Sessions, and services that start on demand, end by themselves.
    case $other in user@* | user-runtime-dir@* | getty@* | serial-getty@*) continue ;; esac
    case $facts in
    *' ActiveState=active '* | *' ActiveState=reloading '* | *' Type=dbus '* | *' TriggeredBy='[!\ ]* | *' Transient=yes '*) ;;
    # A job that was started by hand, and has nothing to do with etcd, may simply be done.
    *' ActiveState=inactive '*) case $facts in *' UnitFileState=enabled'* | *[=\ ]"$tool "*) echo "$other" ;; esac ;;
    *) case $other in *@[0-9]*-*) ;; *) echo "$other" ;; esac ;;
    esac
  done
}
# A client may end when it loses its member, so systemd gets half a minute to start it again.
await_active_units() {
  read_seconds; until=$((seconds + 30))
  while lost=$(lost_units); [ "$lost" ] && [ "$seconds" -lt "$until" ]; do sleep 1; read_seconds; done
  for other in $lost; do echo "unit $other"; done
}
start_lost_units() {
  for other in $(lost_units); do
    systemctl reset-failed "$other" 2>/dev/null || :
    systemctl start --no-block "$other" || :
  done
}
