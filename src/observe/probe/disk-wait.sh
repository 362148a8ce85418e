# Finds a process that hangs on its disk, so that no signal can end it. Starts no program unless one of its threads waits for a disk now.

# Succeeds if a thread stays in the same uninterruptible wait for two seconds.
waits_for_disk() { # process
  read_waits "$1"
  [ "$waits" ] || return 1
  earlier_waits=$waits
  sleep 2
  read_waits "$1"
  for each in $earlier_waits; do case "$waits " in *" $each "*) return 0 ;; esac; done
  return 1
}
# Sets `waits` to a word for each such thread. The number of its context switches tells one wait from the next.
read_waits() {
  waits=''
  for thread in "/proc/$1/task/"*; do
    read -r thread_stat <"$thread/stat" || continue
    case ${thread_stat##*) } in D*) ;; *) continue ;; esac
    # A thread of a frozen control group has the same state.
    ! grep -qs refrigerator "$thread/wchan" || continue
    waits="$waits ${thread##*/}:$(sed -n 's/^voluntary_ctxt_switches:[[:space:]]*//p' "$thread/status")" || :
  done 2>/dev/null # Threads may end meanwhile.
}
