# Lets etcd apply a stopped member's log to a copy of its database, and changes none of the member's files. The copy of the log gets closing
# records, which commit all entries and then make etcd exit (see log-end.ts). The controller checks the result.
# Arguments: etcd; the member's directories `snap` and `wal`; a directory to work in; the path for the result; the name of the newest file of
# the log, and its used bytes; the records in base64; seconds to allow.

. ../../../observe/disk/report-readers.sh
etcd=$1 snap=$2 wal=$3 work=$4 result=$5 newest=$6 used=$7 records=$8 patience=$9
# etcd takes the same lock, so the member cannot run meanwhile.
exec 4<"$snap/db"
flock -s -w 10 4 || { echo "a process still uses $snap/db" >&2; exit 1; }
rm -rf -- "$work" "$result"
trap 'end_report; rm -rf -- "$work"' EXIT
trap 'exit 1' HUP INT TERM
mkdir -p -- "$work/member/snap" "$work/member/wal"

# A file *.snap.db is a database from the leader that was about to replace the member's own.
for file in "$snap/db" "$snap"/*.snap "$snap"/*.snap.db; do
  [ ! -e "$file" ] || cp -p --reflink=auto -- "$file" "$work/member/snap"
done
# etcd only reads the older files.
ln -s -- "$wal"/*.wal "$work/member/wal"
rm -- "$work/member/wal/$newest"
{ head -c "$used" -- "$wal/$newest"; printf %s "$records" | base64 -d; } >"$work/member/wal/$newest"

# None of the member's settings apply. This etcd has the member's ID, so it must talk to nobody: it listens only on sockets in `work`, and
# dials its peers through a proxy that cannot exist.
report_readers "$(stat -Lc %s -- "$snap/db")" "$work"
code=0
(
  cd "$work"
  exec timeout -s KILL "$patience" env -i HTTP_PROXY=http://127.0.0.1:0 HTTPS_PROXY=http://127.0.0.1:0 ETCD_UNSUPPORTED_ARCH=arm64 \
    ETCD_MAX_LEARNERS=1000 "$etcd" --data-dir "$work" --quota-backend-bytes=-1 --listen-peer-urls unix://peers:0 \
    --listen-client-urls unix://clients:0 --advertise-client-urls unix://clients:0
) >"$work/log" 2>&1 3<&- 4<&- 8<&- 9<&- || code=$?
cause=$(grep -aE -m 1 '^(panic|fatal error)|"level":"(panic|fatal)"| C \| ' "$work/log" || tail -n 1 "$work/log")
echo "etcd ended with $code: $(printf %s "$cause" | sed 's/,"stacktrace":.*//' | cut -c1-400)" >&2
# A removed member exits with 0 or 1.
[ "$code" -le 1 ] || exit 1
move_file "$work/member/snap/db" "$result"
