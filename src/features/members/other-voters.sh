# etcd refuses a change of members unless the member that is asked counts enough peers as connected. After a peer's reboot, the late timeout
# of an old connection can mark that peer as lost for good, although it serves. Only the other members accept the change then.

# Repeats a refused request at each other voter, until one accepts it.
ask_other_voters() { # the refusal, the ID of a member to leave out, then the arguments of etcdctl
  case $1 in *'etcdserver: unhealthy cluster'*) ;; *) return 1 ;; esac
  # etcd 3.3 has no column for learners. During `tls enable`, a member has http and https.
  _urls=$(etcdctl_soon member list 2>/dev/null | sed -n "/^$2, /d; s/, false\$//; s/.*, \(http[^ ]*\)\$/\1/p" | tr , '\n' |
    grep "^${ETCDCTL_ENDPOINTS%%:*}:") || return 1
  shift 2
  (
    set -f
    for _url in $_urls; do
      point_to "$_url"
      ! etcdctl_soon "$@" >/dev/null 2>&1 || exit 0
    done
    exit 1
  )
}
