# Each line begins with the name of its answer, because the answers arrive in any order. Arguments: those of use-member.sh, the ports of
# the peers, their DNS names, the data directory, then the directory of the log if the release has the v2 API.

. ../use-member.sh
. ./disk-wait.sh
. ./v2-keys.sh

peer_names=$2 data=$3 v2_wal=${4:-}
tell_v2() { sed -n "s|^/|v2 $1 /|p" | head -n 4; }
ask_v2_data() { [ -z "$v2_wal" ] || stored_v2_keys "$data" "$v2_wal" "$pid" | tell_v2 stored; }
ask_v2() {
  if keys=$(served_v2_keys "$etcdctl"); then echo 'v2 served'; printf '%s\n' "$keys" | tell_v2 served; else ask_v2_data; fi
}
# The file is larger than the size that counts for the quota: its first two pages have the size of a page and the number of pages in use.
ask_stored() {
  db=$data/member/snap/db
  [ -s "$db" ] && page=$(od -An -tu4 -j24 -N4 "$db" 2>/dev/null) || return 0
  pages=$({ od -An -tu8 -j56 -N8 "$db"; od -An -tu8 -j$((page + 56)) -N8 "$db"; } 2>/dev/null | sort -n | tail -n 1)
  # A damaged file may have any number there.
  case $pages in *[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]* | '') ;; *) echo "stored $((page * pages))" ;; esac
}
read_unit
case $active in active | activating | reloading) ;; *) ask_stored; ask_v2_data; exit 0 ;; esac
[ -x "$etcdctl" ] || { ask_v2_data; exit 0; }
# The probe of the host has read the unit earlier, and may have found another process or none. A found member has no unit of ours.
[ "$pid" = "${found_pid:-}" ] || echo "process $pid"
point_to_member
expect_small_answers
tell() { # name, lines
  set -f; IFS=$nl
  # shellcheck disable=SC2086 # One line a word
  printf "$1 %s\n" $2
  set +f; unset IFS
}
ask() { # name, arguments of etcdctl; sets `code` and `output`
  name=$1; shift
  code=0; output=$(exec_etcdctl_soon "$@" 2>&1) || code=$?
  tell "$name" "$output${nl}exit $code"
}
# If a read through quorum fails, a read without quorum shows whether the member rejects all reads: such an answer arrives at once, while a
# missing answer or a failed connection takes the whole 2 s of etcdctl_soon.
ask_read() {
  # shellcheck disable=SC2031 # This function has a subshell of its own
  export LOGIN=report
  ask health "$@"
  report_login "$output"
  [ "$code" != 0 ] || return 0
  began=$(date +%s%N); with_login never ask serializable "$@" --consistency=s
  echo "serializable took $((($(date +%s%N) - began) / 1000000))"
  tell_shortages
}
# Causes on the host itself, which etcd's errors would blame on the network.
tell_shortages() {
  ! waits_for_disk "$pid" || echo 'lacks disk'
  set -- "/proc/$pid/fd/"*
  echo "descriptors $# $(sed -n 's/^Max open files  *\([0-9]*\).*/\1/p' "/proc/$pid/limits" 2>/dev/null)"
}
# "endpoint health" would fail on a full quota since 3.5, and then the restart that raises the quota would be refused.
ask_read get etcd-deploy/any --keys-only &
# The status of etcd 3.3 has neither this index nor alarms, so the alarms need a request of their own.
ask_status() {
  ask status endpoint status -w json
  case $output in *'"raftAppliedIndex"'*) ;; *'"version"'*) (ask alarms alarm list) ;; esac
  # Newer releases tell their status only after a login, which needs a leader. A watch is refused for that reason before any login.
  [ "$code" != 0 ] && wants_user "$output" || return 0
  with_login never timeout -k 1 2 "$etcdctl" watch etcd-deploy/any 2>&1 | sed 's/^/watch /'
}
ask members member list -w json &
ask_status &
[ -z "$v2_wal" ] || ask_v2 &
# Connections show only addresses, and a name may have other addresses here than on the controller.
for peer_name in $peer_names; do
  timeout 1 getent ahosts "$peer_name" 2>/dev/null | sed -n "s/^\([^ ]*\)  *STREAM.*/resolves $peer_name \1/p" &
done
# Connections to the peers; the kernel's list of sockets is read while etcdctl waits.
if [ "$1" ]; then
  tell connected "$(grep -shoE "[0-9A-F]+:[0-9A-F]{4} [0-9A-F]+:($1) 01" /proc/net/tcp /proc/net/tcp6)"
fi
wait
