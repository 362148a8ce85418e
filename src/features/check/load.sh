# Runs the performance check of etcd, deletes its keys and compacts, also after an interruption. Arguments: those of use-member.sh, the size,
# the prefix of the keys.

. ../../observe/use-member.sh
point_to_member
size=$1 prefix=$2 writer=''
# The end of the lock kills all processes with this descriptor, which would leave the keys in the cluster.
exec 9<&-
clean_up() {
  trap '' HUP INT TERM PIPE
  # The last writes may still be on their way to the leader.
  if [ "$writer" ]; then kill "$writer" 2>/dev/null || :; wait "$writer" 2>/dev/null || :; sleep 2; fi
  answer=$("$etcdctl" --command-timeout=120s del --prefix "$prefix" -w json 2>&1) || { echo "$answer" >&2; return 1; }
  revision=${answer#*\"revision\":}
  # The journal needs the history. The first start may only join a run that has begun before.
  journal=${unit%.service}-backup-journal.service
  [ ! -e "/etc/systemd/system/$journal" ] || for _ in 1 2; do timeout 60 systemctl start "$journal" >/dev/null 2>&1 || :; done
  answer=$("$etcdctl" --command-timeout=300s compact --physical "${revision%%[!0-9]*}" 2>&1) ||
    case $answer in *'has been compacted'*) ;; *) echo "$answer" >&2; return 1 ;; esac
}
# The check refuses to start over the keys of a killed run.
"$etcdctl" --command-timeout=120s del --prefix "$prefix" >/dev/null
trap clean_up EXIT
trap 'exit 1' HUP INT TERM PIPE
# Each client has a connection of its own.
# shellcheck disable=SC3045 # dash and bash have it
ulimit -n 4096 2>/dev/null || :
timeout 150 "$etcdctl" check perf --load="$size" --prefix="$prefix" 2>&1 &
writer=$!
# If the controller is gone, this output fails and ends the load.
while kill -0 "$writer" 2>/dev/null; do echo; sleep 1; done
writer=''
trap - EXIT
clean_up
