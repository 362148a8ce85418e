# This also clears NOSPACE, which etcd raises again at the next write if the quota is still full. Retries outlast an election.

. ../../observe/use-member.sh

point_to_member
tries=10
until answer=$(etcdctl_soon alarm disarm 2>&1); do
  tries=$((tries - 1)); [ "$tries" -gt 0 ] || { echo "$answer" >&2; exit 1; }
  sleep 1
done
