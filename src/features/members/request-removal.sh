# Removes `$member` through the member to which etcdctl points.

. ./other-voters.sh

is_gone() { list=$nl$(etcdctl_soon member list 2>/dev/null) && case $list in *"$nl$member, "*) false ;; esac; }
# Retries, because etcd refuses a removal if a member was unreachable in the last 5 s. If an answer is lost, the member list shows the removal.
request_removal() { # tries
  tries=$1
  until answer=$(timeout -k 1 10 "$etcdctl" member remove "$member" 2>&1) || is_gone; do
    tries=$((tries - 1)); [ "$tries" -gt 0 ] || { echo "$answer" >&2; return 1; }
    if [ "$tries" -eq 5 ] && ask_other_voters "$answer" "$member" member remove "$member"; then break; fi
    sleep 1.5
  done
}
