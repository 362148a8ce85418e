#!/bin/bash
# Stands in for the kubelet, which cannot run on the lab's hosts. It runs the static Pods whose image is in $images.
# Like the kubelet, it looks at all files in $manifests but hidden ones, every 20 s, starts a Pod only when no other Pod has its name,
# and gives a Pod 30 s to end. The containers keep running while this service is stopped.
set -u
manifests=${1:-/etc/kubernetes/manifests}
images=/var/lib/containerd/images
here=$(dirname "$0")

start() {
  local id=$1 pod=$2 manifest=$3 image=$4 command mounts
  local uid=${id:0:32}
  local logs=/var/log/pods/kube-system_${pod}_$uid/etcd restarts=0
  while [ -e "$logs/$restarts.log" ]; do restarts=$((restarts + 1)); done
  local log=$logs/$restarts.log
  mkdir -p "$logs" /var/log/containers
  ln -sf "$log" "/var/log/containers/${pod}_kube-system_etcd-$id.log"
  mapfile -t command < <(sed -n '/^  - command:/,/^    [a-z]/s/^    - //p' "$manifest")
  mapfile -t mounts < <(sed -n 's/^ *- mountPath: //p' "$manifest")
  systemd-run --scope --quiet --collect --slice="kubepods-burstable-pod$uid.slice" --unit="cri-containerd-$id.scope" \
    --description="$pod" --property=TimeoutStopSec=30s \
    "$here/container.sh" "$log" "$image" "${mounts[@]}" -- "${command[@]}" &
}

while :; do
  declare -A wanted=() running=()
  for manifest in "$manifests"/*; do
    [ -f "$manifest" ] || continue
    id=$({ echo "$manifest"; cat "$manifest"; } | sha256sum | cut -d' ' -f1)
    wanted[$id]=$manifest
  done
  while read -r scope _ _ _ pod; do
    id=${scope#cri-containerd-}
    if [ -n "${wanted[${id%.scope}]-}" ]; then running[$pod]=yes; else systemctl stop "$scope"; fi
  done < <(systemctl list-units --plain --no-legend 'cri-containerd-*.scope')
  for id in "${!wanted[@]}"; do
    pod=$(sed -n 's/^  name: //p' "${wanted[$id]}" | head -n 1)-$(hostname)
    image=$(sed -n 's#^ *image: .*/\([^:]*\):.*#\1#p' "${wanted[$id]}")
    if [ ! -d "$images/$image" ] || [ -n "${running[$pod]-}" ]; then continue; fi
    running[$pod]=yes
    start "$id" "$pod" "${wanted[$id]}" "$images/$image"
  done
  sleep 20
done
