# Grants leases until the member has written a snapshot, which it does in the background.

. ../../observe/use-member.sh

point_to_member
is_behind() {
  for file in "$1"/member/snap/*.snap; do :; done
  index=${file##*-}; index=${index%.snap}
  case $index in *[!0-9a-f]*) index=0 ;; esac
  [ "$((0x$index))" -lt "$2" ]
}
left=200
while is_behind "$@" && [ "$left" -gt 0 ]; do
  left=$((left - 1))
  etcdctl_soon lease grant 10 >/dev/null 2>&1 || :
done
