# Polls until a linearizable read through the member succeeds. Then the member has quorum and has caught up with the leader.

serves() { can_read ${consistency:+"$consistency"}; }
keeps_crashing() { [ $((${restarts:-0} - ${restarts_before:-0})) -ge 3 ]; }
await_member() { # deadline in seconds, the process that must end first (or empty)
  read_seconds; until=$((seconds + $1)) old_pid=$2 starts=1
  passed=7
  while :; do
    if job_is_pending && [ "$passed" -lt 9 ]; then passed=$((passed + 1)); pause; continue; fi
    passed=0 now=''
    read_unit
    case $active in
    active)
      if [ -n "$old_pid" ] && [ "$pid" = "$old_pid" ]; then now=stopping
      elif point_to_member; see_connections; serves; then
        fails_over_http || { reach_peers || return 1; state healthy; return 0; }
        [ "$starts" -lt 30 ] || return 1
        starts=$((starts + 1)) now='restarting again, as it does not answer over http'
        old_pid=$pid restarts_before=0
        [ "${dependents:-}" ] || record_dependents
        begin_job restart
        read_seconds; until=$((seconds + $1))
      else now='running, not healthy yet'; fi ;;
    activating)
      if [ "$sub" = auto-restart ]; then now='crashed, will restart'; else commit_noop_entry; now=${loading:-${received:-waiting for peers}}; fi ;;
    deactivating) now=stopping ;;
    *) case $job in '' | 0) job_is_pending || return 1 ;; esac; now=starting ;;
    esac
    state "$now"
    [ "${restarts:-0}" -lt "${restarts_before:-0}" ] && restarts_before=0
    keeps_crashing && return 1
    read_seconds; [ "$seconds" -lt "$until" ] || return 1
    sleep 0.1
  done
}
