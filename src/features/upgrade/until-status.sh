# etcd changes its versions in the background, so only the status of the member shows whether a request has had its effect.

. ../../observe/use-member.sh

point_to_member
until_status() { # a text that the status must contain, then a command to repeat until it does
  wanted=$1; shift
  until=$(($(date +%s) + 60))
  while :; do
    answer=$("$@" 2>&1) || :
    status=$(etcdctl_soon endpoint status -w json 2>&1) || :
    case $status in *"$wanted"*) return 0 ;; esac
    [ "$(date +%s)" -lt "$until" ] || { printf '%s\n' "${answer:-$status}" | tail -n 1 >&2; return 1; }
    sleep 0.5
  done
}
