# Retries, because etcd refuses an add in the first seconds after a start, and the URL of a member that it has just removed. It may apply an
# add later that failed during an election, so the member list counts too.

name=$1 url=$2 learner=$3; shift 3
. ../../observe/use-member.sh

point_to_member
tries=10
is_added() { etcdctl_soon member list 2>/dev/null | grep -qF ", unstarted, , $url, "; }
until timeout -k 1 10 "$etcdctl" member add "$name" --peer-urls="$url" ${learner:+"$learner"} >/dev/null || is_added; do
  tries=$((tries - 1)); [ "$tries" -gt 0 ] || exit 1
  sleep 1.5
done
