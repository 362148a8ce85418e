# Starts or restarts the unit with systemctl in the background. It ends only once the member reports READY, which needs quorum and thus
# other members. As long as it runs, the unit need not be polled ten times a second. If it is killed, the job of systemd continues.

. ./stop-unit.sh
waiting=
begin_job() { # start or restart
  stop_waiting
  counted=
  allow_start
  systemctl reset-failed "$unit" 2>/dev/null || :
  # Without a reload, systemd could still use a deleted drop-in instead of the files that the controller checked, or miss a new unit.
  # A unit whose file was removed and written again can also stay in a state such as `error`, while systemd sees no need for a reload.
  case $(systemctl show "$unit" -p NeedDaemonReload -p LoadState 2>/dev/null) in
    *=yes*) systemctl daemon-reload ;;
    *=loaded* | '') ;;
    *) systemctl daemon-reload ;;
  esac
  set -- "$1" "$unit"
  # A restart that spares the dependents starts nothing that the unit requires, so a plain start comes first.
  if [ "$1" = restart ] && [ "${dependents:-}" ]; then systemctl start --no-block "$unit" || :; set -- "$@" "$alone"; fi
  # The descriptors 3, 8 and 9 belong to the lock, which this process must not hold.
  systemctl "$@" </dev/null >/dev/null 2>&1 3<&- 8>&- 9>&- & waiting=$!
}
trap stop_waiting EXIT
stop_waiting() { [ -z "$waiting" ] || kill "$waiting" 2>/dev/null || :; waiting=; }
job_is_pending() { [ "$waiting" ] && kill -0 "$waiting" 2>/dev/null; }
# Pauses briefly, or until the job ends: with a trap for SIGCHLD, `wait` returns then.
trap : CHLD
pause() {
  sleep 0.1 >/dev/null 2>&1 3<&- 8>&- 9<&- & nap=$!
  wait "$nap" || { kill "$nap" && wait "$nap"; } 2>/dev/null || :
}
