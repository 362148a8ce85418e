# Tells a member that loads its data from one that waits for its peers: the first is busy, and the second idle.
# shellcheck disable=SC2154 # use-member.sh sets pid

works_this_second() {
  work_before=$(work_of_member); sleep 1
  [ $(($(work_of_member) - work_before)) -ge 20 ]
}
# Hundredths of a second on the CPU, plus MiB read from the disk.
work_of_member() {
  { read -r stat <"/proc/$pid/stat"; } 2>/dev/null || { echo 0; return; }
  # shellcheck disable=SC2086 # Numbers and a letter
  set -- ${stat##*) }
  disk=$(sed -n 's/^read_bytes: //p' "/proc/$pid/io" 2>/dev/null) || :
  echo $((${12} + ${13} + ${disk:-0} / 1048576))
}
