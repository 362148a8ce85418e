# Arguments: the member's ID; if it leads, its successors; its URLs; the seconds that stop-and-leave.sh gets first; `runs` if its process
# was seen; those of use-member.sh.

member=$1 transferee=${2%%[= ]*} leader_urls=$3 deadline=$(($(date +%s) + $4)) runs=$5; shift 5
. ../../observe/use-member.sh
. ./request-removal.sh

point_to_member
has_left() {
  while [ "$(date +%s)" -lt "$deadline" ]; do ! is_gone || return 0; sleep 0.2; done
  return 1
}
if ! has_left; then
  # Only the leader accepts move-leader.
  [ -z "$transferee" ] || ETCDCTL_ENDPOINTS=$leader_urls timeout -k 1 10 "$etcdctl" move-leader "$transferee" >/dev/null 2>&1 || :
  request_removal 10 || exit 1
  # A removed member ends itself one second later. Until then, it would answer the next observation as a member.
  [ -z "$runs" ] || sleep 1.5
fi
# During an election, no member answers with the list, which the next observation needs.
tries=10
until etcdctl_soon member list >/dev/null 2>&1 || [ "$tries" -eq 0 ]; do tries=$((tries - 1)); sleep 0.5; done
