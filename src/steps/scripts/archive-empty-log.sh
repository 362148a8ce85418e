# For a cluster that never had a leader. If etcd ends before the first entries of its log, which contain the members, the next start finds a log
# without members, and the cluster never elects a leader. Such a log contains no data. Arguments: data directory, WAL directory or empty,
# service; then those of the script that follows.

# A log on a failing disk may have members. One with any URL has had a leader: etcd 3.8 writes no .snap file that would show that.
lacks_members() { head -c 65536 "$1" >/dev/null && ! head -c 65536 "$1" | grep -aqF -e peerURLs -e ://; }
first=
for file in "${2:-$1}"/member/*.wal "$1"/member/wal/*.wal; do
  if [ -f "$file" ]; then first=$file; break; fi
done
# A log that continues after a snapshot begins with another file.
case $first in */0000000000000000-0000000000000000.wal) ;; *) first= ;; esac
for file in "$1"/member/snap/*.snap; do [ ! -e "$file" ] || first=; done
# A member that has just started may be about to write these entries. It may also have opened an old log, and then it never writes them.
for _ in 1 2 3 4 5 6 7 8 9 10; do
  [ -z "$first" ] || lacks_members "$first" || first=
  if [ -z "$first" ] || [ $(($(date +%s) - $(stat -c %Y "$first"))) -gt 10 ]; then break; fi
  sleep 1
done
if [ "$first" ] && lacks_members "$first"; then
  unit=$3.service
  . ./stop-unit.sh
  stop_unit
  # Check again, because the member could write until it stopped.
  if lacks_members "$first"; then (
  . ../rename-data.sh
  ) fi
fi
shift 3
