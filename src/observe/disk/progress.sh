# Tells slow processes from hanging ones by the kernel's counters, so that it works for any program.

# shellcheck disable=SC2034 # unless-hanging.sh uses the variables
# Sets `family` to these processes and all their descendants, parents first.
find_family() {
  family=''
  while [ $# -gt 0 ]; do
    family="$family $*"
    # shellcheck disable=SC2046 # One process a word
    set -- $(IFS='|'; grep -lsE "^PPid:.($*)\$" /proc/[0-9]*/status | cut -d / -f 3)
  done
}

# Succeeds if `family` has worked since the last success. An idle program may still run its timers, so a trickle does not count.
has_progressed() {
  work=0 is_busy=''
  for process in $family; do add_work "/proc/$process" || :; done
  gain=$((work - ${known_work:-0}))
  [ "$is_busy" ] || [ "${gain#-}" -ge 1024 ] || return 1
  known_work=$work
}

# Adds the bytes that a process has moved. A sixth of a second of processor time weighs as much as 1 KiB, and so does one answer of a disk.
add_work() { # directory in /proc
  read -r stat <"$1/stat" || return 1
  # shellcheck disable=SC2086 # Numbers and a letter
  set -- "$1" ${stat##*) }
  work=$((work + 64 * (${13} + ${14})))
  case $2 in R) is_busy=yes ;; T | t) return 0 ;; esac
  # While a member hashes or counts its keys, etcdctl only waits. The jobs give each such call a time limit.
  case $stat in *' (etcdctl) '*) ! grep -qaF -e --dial-timeout= "$1/cmdline" || is_busy=yes ;; esac
  has_counters=''
  while read -r counter amount; do
    case $counter in rchar: | wchar: | read_bytes: | write_bytes:) work=$((work + amount)) has_counters=yes ;; esac
  done <"$1/io" || :
  # A sync moves no bytes of its own, but is woken whenever the disk, the file server or FUSE has answered.
  if [ "$2" = D ] || [ -z "$has_counters" ] || grep -qE 'fuse|request_wait_answer' "$1/wchan"; then
    work=$((work + $(sed -n 's/^voluntary_ctxt_switches:\(.*\)/\1*1024/p' "$1/status") + 0))
  fi
}
