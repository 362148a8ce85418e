# Lets etcd's own tool check all pages of a database, and prints its status. Exits with 65 if the tool rejects the file. etcd takes the same
# lock, so no member can change the file meanwhile. Arguments: the database, etcdctl, etcdutl.

. ../../../observe/disk/read-ahead.sh

tool=$2; [ ! -x "$3" ] || tool=$3
[ -x "$tool" ] || { echo "$tool is missing" >&2; exit 1; }
exec 4<"$1"
flock -s -w 10 4 || { echo "a process still uses $1" >&2; exit 1; }
read_ahead "$1"
code=0
# The progress goes to descriptor 5, so that it is not captured with the answer.
exec 5>&1
answer=$(
  ETCDCTL_API=3 "$tool" snapshot status "$1" -w json 2>&1 & reader=$!
  report_growth "$(stat -Lc %s -- "$1")" "/proc/$reader" >&5 2>/dev/null
  wait "$reader" || code=$?
  end_report
  exit "$code"
) || code=$?
if [ "$code" = 0 ]; then printf '%s\n' "$answer" | grep '^{"hash"'; exit; fi
# After a panic, the output ends with the stack, and the reason is above it.
{ printf '%s\n' "$answer" | grep -aE -m 1 '^(panic|fatal error|unexpected fault|Error)' || printf '%s\n' "$answer" | tail -n 1; } | cut -c1-400 >&2
# The tool could not run, or the kernel has killed it.
[ "$code" -lt 126 ] || exit 1
exit 65
