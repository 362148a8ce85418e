# Waits for work in the backup directory only as long as it makes progress. That directory is often a network mount, whose server may hang.

# shellcheck disable=SC2086,SC2154 # Lists of words; progress.sh sets `family`
. ./progress.sh

# Runs a command. After the given seconds without progress, it names the cause on stderr, ends the command, and returns 75.
# Within `if` or before `||`, the shell ignores `set -e` in the command.
# With units, their progress counts instead of the command's, and they keep running. A line `stalled: CAUSE` then comes after 10 s.
unless_hanging() { # seconds, the directory, units or nothing, then the command
  hang_s=$1 hang_directory=$2 hang_units=$3; shift 3
  # No signal may end a process that waits for a mount. So the command gets neither the host's lock nor the output of the SSH session.
  (
    set +e
    exec 3<&- 8<&- 9<&- 5>&1
    hang_errors=$(
      exec 2>&1
      hang_output=$(exec 5>&-; set -e; "$@"); hang_code=$?
      [ -z "$hang_output" ] || printf '%s\n' "$hang_output" >&5
      exit "$hang_code"
    ); hang_code=$?
    [ -z "$hang_errors" ] || printf '%s\n' "$hang_errors" >&2
    exit $((hang_code < 128 ? hang_code : 1))
  ) &
  hang_worker=$!
  (set +e; exec 3<&- 8<&- 9<&- 5>&2 2>/dev/null; watch_worker) &
  hang_watcher=$! hang_code=0
  wait "$hang_worker" 2>/dev/null || hang_code=$?
  # Shells report every other signal on stderr.
  if [ "$hang_code" -lt 128 ]; then kill -s PIPE "$hang_watcher" 2>/dev/null || :; return "$hang_code"; fi
  return 75
}

watch_worker() {
  quiet_s=0
  while (exec sleep 1 >/dev/null 5>&-) && [ -d "/proc/$hang_worker" ]; do
    if [ "$hang_units" ]; then find_units $hang_units; else find_family "$hang_worker"; fi
    quiet_s=$((quiet_s + 1))
    # The first reading covers the first second.
    if has_progressed && [ "${was_read:-}" ]; then quiet_s=0; fi
    was_read=yes
    if [ "$quiet_s" -ge "$hang_s" ]; then
      printf '%s\n' "$(hang_cause); no progress for $hang_s s" >&5
      find_family "$hang_worker"
      kill -s KILL $family
      return
    fi
    if [ "$hang_units" ] && [ "$quiet_s" = 10 ]; then printf 'stalled: %s\n' "$(hang_cause)"; fi
  done
}

find_units() {
  # shellcheck disable=SC2046 # One process a word
  find_family $(systemctl show -p MainPID "$@" | sed -n 's/^MainPID=\([1-9]\)/\1/p')
}

# Names only programs, because their arguments may contain secrets.
hang_cause() {
  [ -z "$hang_units" ] || find_units "${hang_units%% *}"
  program='' copied='' frozen=''
  for process in $family; do
    read -r program <"/proc/$process/comm"
    ! grep -q '^State:.[Tt]' "/proc/$process/status" || frozen="$process ($program)"
    [ "$copied" ] || copied=$(tr '\0' '\n' <"/proc/$process/environ" | sed -n 's/^ETCD_DEPLOY_COPYING=//p')
  done
  if [ "$copied" ]; then printf '%s\n' "copyWith hangs in $program while it copies $copied"
  elif [ "$frozen" ]; then printf '%s\n' "the process $frozen is frozen"
  else
    case $program in
    '') printf '%s\n' "systemd does not run ${hang_units%% *}, and may wait for the backup directory $hang_directory" ;;
    flock) printf '%s\n' "another job or test hangs in the backup directory $hang_directory" ;;
    etcdctl) printf '%s\n' "the snapshot hangs, at its member or in the backup directory $hang_directory" ;;
    *) printf '%s\n' "the directory $hang_directory hangs" ;;
    esac
  fi
}
