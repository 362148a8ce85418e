# Only the leader accepts move-leader. Retries, because etcd refuses a removal if a member was unreachable in the last 5 s. If an answer is
# lost, the member list shows the removal. etcd accepts the same URL again one second later.

member=$1 transferee=$2 leader_urls=$3; shift 3
. ../../observe/use-member.sh

point_to_member
if [ "$transferee" ]; then
  ETCDCTL_ENDPOINTS=$leader_urls timeout -k 1 10 "$etcdctl" move-leader "$transferee" >/dev/null 2>&1 || :
fi
nl='
'
is_gone() { list=$nl$(etcdctl_soon member list 2>/dev/null) && case $list in *"$nl$member, "*) false ;; esac; }
tries=10
until answer=$(timeout -k 1 10 "$etcdctl" member remove "$member" 2>&1) || is_gone; do
  tries=$((tries - 1)); [ "$tries" -gt 0 ] || { echo "$answer" >&2; exit 1; }
  sleep 1.5
done
sleep 1.5
# During an election, no member answers with the list, which the next observation needs.
tries=10
until etcdctl_soon member list >/dev/null 2>&1 || [ "$tries" -eq 0 ]; do tries=$((tries - 1)); sleep 0.5; done
