# If this host's member is the leader and about to stop, `$transferee` is the member to move leadership to. A failure is ignored.

if [ "$transferee" ]; then
  echo 'state handing leadership over'
  point_to_member
  timeout -k 1 10 "$etcdctl" move-leader "$transferee" >/dev/null 2>&1 || :
fi
