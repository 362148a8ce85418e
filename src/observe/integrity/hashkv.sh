# Arguments: those of use-member.sh, the revision, the seconds for each call, in which etcd reads all of its data, and the bytes of that data.

. ../use-member.sh
. ../disk/report-reading.sh

patience=$2
point_to_member
revision_in() { printf '%s\n' "$1" | sed -n 's/.*"revision":\([0-9]*\).*/\1/p'; }
hash_at() { timeout -k 1 "$patience" "$etcdctl" --command-timeout="${patience}s" endpoint hashkv --rev="$1" -w json 2>&1 || :; }
# After a linearizable read, the member has applied every write that any member had before.
own=$(revision_in "$(etcdctl_soon get etcd-deploy/any --keys-only -w json 2>/dev/null || :)")
[ -z "$own" ] || echo 'caught up'
# 0 means the present revision. If it is named and a compaction has reached it, etcd rejects it or returns a hash from its cache.
if [ "$own" ] && [ "$own" -le "$1" ]; then
  report_reading "$3" "$pid"
  answer=$(hash_at 0)
  end_report
  own=$(revision_in "$answer")
  [ "${own:-0}" -gt "$1" ] || { printf '%s\n' "$answer"; exit 0; }
fi
report_reading "$3" "$pid"
hash_at "$1"
end_report
