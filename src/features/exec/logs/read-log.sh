# Prints the log of the member. Arguments: the unit, how many lines a container's log is printed from its end, `-F` to
# follow it or empty, then the other arguments of journalctl.

unit=$1 lines=$2 follow=$3; shift 3
. ./find-log.sh
# shellcheck disable=SC2012,SC2086 # A pattern for the kubelet's own names; `follow` is empty, or one word
[ -z "$pod_logs" ] || exec tail -n "$lines" $follow "$(ls -t $pod_logs | head -n 1)"
exec journalctl "--unit=$unit" "$@"
