# Deletes old revisions, and waits until this host's member has done so. Arguments: those of use-member.sh, the revision, the file that
# shows later which members have missed this compaction (or empty), and the bytes in use.
. ../../observe/use-member.sh
. ../../observe/disk/report-reading.sh

point_to_member
[ -z "$2" ] || touch "$2" || :
# Only the first request of all hosts compacts. A member rejects the others, but not before it has finished its own part.
compact() {
  # A request times out while the member deletes large values, or during an election.
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    answer=$("$etcdctl" --command-timeout=24h compaction --physical "$1" 2>&1) && return 0
    case $answer in *'required revision has been compacted'*) return 0 ;; esac
    sleep 1
  done
  printf '%s\n' "$answer" | tail -n 1 >&2
  exit 1
}
report_reading "$3" "$pid"
# Freed pages count as free only after further commits. Before 3.5 a rejected request commits nothing, so a short lease does that.
for _ in 1 2 3; do
  compact "$1"
  etcdctl_soon lease grant 1 >/dev/null 2>&1 || :
done
end_report
