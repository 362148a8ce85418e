# Runs before each start of the member, with its settings in the environment. Arguments: etcdctl, and the file that remembers a refusal.
# ARCHITECTURE.md explains the check, and replacement-proof.ts the proof.

# A restore may have replaced this member's cluster while this host was dead. The new members then show a proof in their TLS handshake.
# This script exits with 78 if it sees that proof. With any other status, the member starts.
etcdctl=$1 refusal=$2

# Without data there is no old cluster to serve, and without a token anybody could make the proof.
[ -d "$ETCD_DATA_DIR/member" ] && [ -n "$ETCD_INITIAL_CLUSTER_TOKEN" ] || exit 0
proof=$(printf 'replaced %s' "$ETCD_INITIAL_CLUSTER_TOKEN" | sha256sum | cut -c1-32)
[ "${#proof}" = 32 ] || exit 0

set -f; IFS=,
urls=
for peer in $ETCD_INITIAL_CLUSTER; do
  case $peer in "$ETCD_NAME"=*) ;; *=https://*) urls=$urls${peer#*=}, ;; esac
done

# Prints its process ID, then the log of etcdctl. That trusts no CA here, so each handshake fails, and its error quotes the proofs.
ask_peers() {
  # shellcheck disable=SC2016 # For the inner shell
  sh -c 'echo $$; exec "$@"' sh timeout 1.7 env -i ETCDCTL_API=3 GOGC=off GOMAXPROCS=1 \
    "$etcdctl" --debug --cacert /dev/null --endpoints "${urls%,}" alarm list 2>&1
}
# etcdctl would keep retrying, so it is ended once each peer has answered. If its wording changes, that only takes longer.
find_proof() {
  grep -aoE --line-buffered "^[0-9]+\$|failed to connect to [^}]*|$proof" | {
    read -r pid; silent=$urls status=1
    while read -r line; do
      [ "$line" != "$proof" ] || status=0
      before=$silent silent=
      for url in $before; do
        case $line in *[/\"]"${url#*//}"[!0-9]*) ;; *) silent=$silent$url, ;; esac
      done
      [ -n "$silent" ] && [ "$status" != 0 ] || { kill "$pid"; pid=; }
    done
    exit "$status"
  }
}

# A refusal is final, also while the new cluster cannot be reached. It ends when this host joins a cluster with another token.
{ read -r seen <"$refusal"; } 2>/dev/null
if [ "$seen" != "$proof" ]; then
  [ -n "$urls" ] && { ask_peers | find_proof; } 2>/dev/null || exit 0
  echo "$proof" >"$refusal" && timeout 5 sync -d -- "$refusal" "${refusal%/*}"
fi
echo 'etcd-deploy: refusing to start: the cluster of this member was replaced; etcd-deploy status says how to clean up' >&2
exit 78
