# Retries, because etcd refuses an add in the first seconds after a start, and the URL of a member that it has just removed. It may apply an
# add later that failed during an election, so the member list counts too.

name=$1 url=$2 learner=$3; shift 3
. ../../observe/use-member.sh
. ./other-voters.sh

point_to_member
tries=10
is_added() { etcdctl_soon member list 2>/dev/null | grep -qF ", unstarted, , $url, "; }
set -- member add "$name" --peer-urls="$url" ${learner:+"$learner"}
until answer=$(timeout -k 1 10 "$etcdctl" "$@" 2>&1 >/dev/null) || is_added; do
  tries=$((tries - 1)); [ "$tries" -gt 0 ] || { echo "$answer" >&2; exit 1; }
  # By now, the 5 s of a fresh connection are over.
  if [ "$tries" -eq 5 ] && ask_other_voters "$answer" none "$@"; then break; fi
  sleep 1.5
done
