# Proves that the cluster accepts writes. etcd rejects a lease during an alarm as it rejects a key, but a lease adds no revision.
# Arguments: yes to clear all alarms first, or empty; then those of use-member.sh.

disarm=$1; shift
. ../../../observe/use-member.sh

point_to_member
# Retries outlast an election.
ask() {
  tries=10
  until answer=$("$etcdctl" --command-timeout=10s "$@" 2>&1); do
    tries=$((tries - 1))
    case $answer in *'space exceeded'* | *'corrupt cluster'*) tries=0 ;; esac
    [ "$tries" -gt 0 ] || { printf '%s\n' "$answer" | tail -n 1 >&2; exit 1; }
    sleep 1
  done
}
[ -z "$disarm" ] || ask alarm disarm
ask lease grant 60
# If this fails, the lease expires.
etcdctl_soon lease revoke "$(printf '%s\n' "$answer" | sed -n 's/^lease \([0-9a-f]*\) granted.*/\1/p')" >/dev/null 2>&1 || :
