# Helps a starting member that never reports READY (seen with 3.6.16 in every cluster without writes). Since 3.6, etcd sends a snapshot to
# each member that is 5000 entries behind, also to a new one. After the snapshot, etcd rejects the member's requests to publish itself with
# `too many requests` until one more entry is committed. So let the other members delete an empty range: this commits an entry, but deletes
# nothing, adds no revision, and works even if the quota is full.
#
# A large snapshot takes time. So if `receives` is set, the deadline is extended as long as the data of the member grows. It is also
# extended while a member loads a large database, by a second for each 2 MB.
. ./watch-loading.sh

received= next_entry_at= loading_time=
commit_noop_entry() {
  read_seconds
  [ "${next_entry_at:=$((seconds + 2))}" -le "$seconds" ] || return 0
  next_entry_at=$((seconds + 2))
  [ -z "${receives:-}" ] || extend_deadline
  watch_loading
  [ $((until - seconds)) -gt 6 ] || extend_for_loading
  [ -n "$others" ] || return 0
  # In the background, because the others may not answer. Older versions of etcdctl reject --range, but their etcd does not need this.
  (point_to "$others"; etcdctl_soon del --range etcd-deploy/any etcd-deploy/any) </dev/null >/dev/null 2>&1 &
}
find_data() {
  data=$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/environ" | sed -n 's/^ETCD_DATA_DIR=//p') || :
  [ -d "${data:-/nowhere}/member/snap" ]
}
extend_for_loading() {
  find_data || return 0
  : "${loading_time:=$(($(stat -c %s "$data/member/snap/db" 2>/dev/null || echo 0) / 2000000))}"
  [ "$loading_time" -ge 30 ] && still_loads || return 0
  loading_time=$((loading_time - 30)) until=$((until + 30))
  report_life
}
extend_deadline() {
  find_data || return 0
  size=$(du -sk "$data/member/snap" 2>/dev/null | cut -f 1) || :
  [ "${size:-0}" -gt "${size_before:-0}" ] || return 0
  # After the last byte, etcd syncs the file, and nothing grows. Then it has a new database to load.
  size_before=$size until=$((seconds + deadline + size / 20000)) loading_time=''
  [ "$size" -lt 1024 ] || received="receiving data: $((size / 1024)) MiB"
}
