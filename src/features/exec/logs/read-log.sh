# Prints the log of the member. Arguments: the unit; for the log of a Pod, its first moment for `date` or empty, and
# `-F` to follow it or empty; then the other arguments of journalctl.
# shellcheck disable=SC2012,SC2086,SC2231 # A pattern for the kubelet's own names; `follow` is empty, or one word

unit=$1 since=$2 follow=$3; shift 3
. ./find-log.sh
[ -n "$pod_logs" ] || exec journalctl "--unit=$unit" "$@"

newest=$(ls -t $pod_logs | head -n 1)
[ -n "$since" ] || exec tail -n 100 $follow "$newest"
since=$(date -d "$since" +%s) || exit 1
# The lines begin with their time, in UTC or in the zone of the host.
if head -n 1 "$newest" | grep -q '^[^ ]*Z '; then export TZ=UTC; fi
written=$(wc -l <"$newest")
# Sorted among the lines of all files, the mark shows where the wanted ones begin.
{
  date -d "@$since" '+%FT%T mark'
  for log in $pod_logs*; do
    case $log in "$newest" | *.tmp) ;; *) gzip -dcf "$log" ;; esac
  done
  head -n "$written" "$newest"
} | LC_ALL=C sort -s -k 1.1,1.19 -S 64M | sed '0,/^[^ ]* mark$/d'
exec tail -n "+$((written + 1))" $follow "$newest"
