#!/bin/sh
# Writes the delivered files of a client into a Secret, and restarts the workloads that mount it. See inventory.ts.
set -eu
if [ $# -lt 5 ]; then
  echo 'usage: update-secret.sh DIRECTORY CLIENT NAMESPACE SECRET WORKLOAD...' >&2
  exit 2
fi
directory=$1 client=$2 namespace=$3 secret=$4
shift 4

kube() { kubectl --namespace "$namespace" "$@"; }

# A plain `kubectl apply` would copy the key into an annotation, which tools show more freely than a Secret's data.
kube create secret generic "$secret" --type kubernetes.io/tls --dry-run=client --output json \
  --from-file "ca.crt=$directory/ca.crt" \
  --from-file "tls.crt=$directory/$client.crt" \
  --from-file "tls.key=$directory/$client.key" |
  kube apply --server-side --field-manager etcd-deploy --force-conflicts --filename -
# An earlier `kubectl apply` may have left that annotation.
kube annotate secret "$secret" kubectl.kubernetes.io/last-applied-configuration-

# A changed Secret restarts no Pod, and most programs read their CA only when they start. A CA rotation continues as soon
# as this script succeeds, so it waits for the new Pods. If they fail, the rotation pauses.
for workload; do
  kube rollout restart "$workload"
  kube rollout status "$workload"
done
