# Runs before each start of the member, with its settings in the environment. Arguments: etcdctl, and the file that remembers a refusal.
# ARCHITECTURE.md explains the check, and replacement-proof.ts the proof.

# A restore may have replaced this member's cluster while this host was dead. The new members then show a proof in their TLS handshake.
# This script exits with 78 if it sees that proof. With any other status, the member starts.
etcdctl=$1 refusal=$2

# Without data there is no old cluster to serve, and without a token anybody could make the proof.
[ -d "$ETCD_DATA_DIR/member" ] && [ -n "$ETCD_INITIAL_CLUSTER_TOKEN" ] || exit 0
proof=$(printf 'replaced %s' "$ETCD_INITIAL_CLUSTER_TOKEN" | sha256sum | cut -c1-32)
[ "${#proof}" = 32 ] || exit 0

# etcdctl trusts no CA here, so the handshake fails, and its error quotes the proofs. It would retry, so it is ended at the first error.
ask() { # NAME=URL
  # shellcheck disable=SC2016 # For the inner shell
  sh -c 'echo $$; exec "$@"' sh timeout 1.7 env -i ETCDCTL_API=3 GOGC=off GOMAXPROCS=1 \
    "$etcdctl" --debug --cacert /dev/null --endpoints "${1#*=}" alarm list 2>&1 | {
    read -r pid
    error=$(grep -a -m 1 'connection error') && kill "$pid" 2>/dev/null
    case $error in *"$proof"*) echo "$proof ${1%%=*}" ;; esac
  }
}
ask_all() {
  set -f; IFS=,
  for peer in $ETCD_INITIAL_CLUSTER; do
    case $peer in "$ETCD_NAME"=*) ;; *=https://*) ask "$peer" & ;; esac
  done
  wait
}

# A refusal is final, also while the new cluster cannot be reached. It ends when this host joins a cluster with another token.
{ read -r seen witness <"$refusal"; } 2>/dev/null
if [ "$seen" != "$proof" ]; then
  found=$(ask_all 2>/dev/null)
  [ -n "$found" ] || exit 0
  echo "$found" >"$refusal" && timeout 5 sync "$refusal" "${refusal%/*}"
  witness=${found##* }
fi
echo "etcd-deploy: refusing to start: the cluster of this member was replaced, as $witness has proved. See: etcd-deploy status" >&2
exit 78
