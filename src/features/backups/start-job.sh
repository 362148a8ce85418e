# Runs the unit of the job, and prints the journal of this run without the lines in which systemd repeats its result. Arguments: the
# unit, the directory of the backups, the database of the member, the field `restore` or nothing, the home directory of the job.
. ../../observe/disk/report-readers.sh

# A user may have an own unit of this name.
grep -qs '^# Managed by etcd-deploy' "/etc/systemd/system/$1" || exit 5
size=$(stat -c %s -- "$3" 2>/dev/null || echo 0) limit=0 waited=0
# A job or a copy that hangs must not hold up the end of a restore.
[ -z "$4" ] || limit=$((120 + size / 1000000))
# `systemctl start` would only join a run that has begun, whose snapshot may lack the latest writes.
while [ "$(systemctl show "$1" -p ActiveState)" = ActiveState=activating ]; do
  waited=$((waited + 1))
  [ "$waited" -ne "$limit" ] || exit 124
  sleep 1
done
# A unit takes no arguments, so the job reads and removes this file.
[ -z "$4" ] || { mkdir -p -- "$5"; echo "$4" >"$5/restore"; }
report_readers "$size" "$2"
began=$(date +%s.%N) code=0
refusal=$(timeout "$limit" systemctl start "$1" 2>&1) || code=$?
case $code in 0 | 124) ;; *) code=1; rm -f -- "$5/restore" ;; esac
end_report
journalctl --sync 2>/dev/null || :
journalctl -u "$1" --since "@${began%???}" --no-pager -o cat 2>&1 |
  grep -vE "^(Starting|Finished|Started|Stopped|Failed to start) |: Main process exited, code=exited|: Failed with result 'exit-code'|^removed [^ ]*$" |
  tail -n 40 | grep . || echo "$refusal"
exit "$code"
