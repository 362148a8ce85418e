# Rolls a member back to its previous files if it fails to start.

still_runs() {
  keeps_crashing && return 1
  case $active in active | activating) return 0 ;; *) return 1 ;; esac
}
# Without a process, systemd still runs ExecStartPre.
still_loads() {
  [ "$active" = activating ] && [ "$sub" != auto-restart ] && [ "${restarts:-0}" = "${restarts_before:-0}" ] || return 1
  [ "$pid" != 0 ] && [ -z "$loading" ] || return 0
  works_this_second
}
begin_restart() {
  read_unit; old_pid=$pid; [ "$old_pid" != 0 ] || old_pid=
  restarts_before=0 had_data_open=
  # On some systems, even root cannot list the open files of a process.
  [ -z "$old_pid" ] || ! has_data_open "$old_pid" || had_data_open=yes
  [ "${dependents:-}" ] || record_dependents
  begin_job restart
  [ -z "$had_data_open" ] || end_stopped_process "$old_pid"
}
report_and_roll_back() {
  report
  if still_loads; then echo '#@ still-loads'; exit 1; fi
  [ -e "$previous/list" ] || exit 1
  # If the cluster has switched to the next minor version, the previous release cannot start. So leave a running member alone.
  [ -e "$previous/one-way" ] && still_runs && exit 1
  state 'restoring the previous files'
  # shellcheck disable=SC2046 # One path a word
  [ ! -e "$previous/one-way" ] || back_up_to "$previous.next" $(backed_up_paths)
  restore_from "$previous"
  begin_restart
  if await_member "$deadline" "$old_pid"; then
    forget_previous; echo '#@ rolled-back healthy'; start_dependents || :
  elif [ -e "$previous.next/list" ]; then
    state 'the previous files fail too: restoring the new ones'
    restore_from "$previous.next"
    begin_restart
    echo '#@ rolled-back not'
  else echo '#@ rolled-back unhealthy'; fi
  exit 1
}
