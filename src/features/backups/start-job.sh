# Runs the unit of the job, and prints the journal of this run without the lines in which systemd repeats its result. Arguments: the
# unit, the directory of the backups, the database of the member, the field `restore` or nothing, the home directory of the job, the
# seconds to wait without progress. The directory lacks its first slash, because a change syncs the disk of each absolute path.
. ../../observe/disk/report-readers.sh
. ../../observe/disk/unless-hanging.sh

unit=$1 directory=/$2 restore=$4 home=$5
# A user may have an own unit of this name.
grep -qs '^# Managed by etcd-deploy' "/etc/systemd/system/$unit" || exit 5
size=$(stat -c %s -- "$3" 2>/dev/null || echo 0) limit=0
# A slow copy must not hold up the end of a restore.
[ -z "$restore" ] || limit=$((120 + size / 1000000))

run_job() {
  waited=0
  # `systemctl start` would only join a run that has begun, whose snapshot may lack the latest writes.
  while [ "$(systemctl show "$unit" -p ActiveState)" = ActiveState=activating ]; do
    waited=$((waited + 1))
    [ "$waited" -ne "$limit" ] || exit 124
    sleep 1
  done
  # A unit takes no arguments, so the job reads and removes this file.
  [ -z "$restore" ] || { mkdir -p -- "$home"; echo "$restore" >"$home/restore"; }
  began=$(date +%s.%N) code=0
  refusal=$(timeout "$limit" systemctl start "$unit" 2>&1) || code=$?
  journalctl --sync 2>/dev/null || :
  journalctl -u "$unit" --since "@${began%???}" --no-pager -o cat 2>&1 |
    grep -vE "^(Starting|Finished|Started|Stopped|Failed to start) |: Main process exited, code=exited|: Failed with result 'exit-code'|^removed [^ ]*$" |
    tail -n 40 | grep . || echo "$refusal"
  case $code in 0 | 124) exit "$code" ;; *) exit 1 ;; esac
}

report_readers "$size" "$directory"
set +e
# The job waits while a test runs.
unless_hanging "$6" "$directory" "$unit ${unit%.service}-test.service" run_job
code=$?
end_report
case $code in 0 | 124) ;; *) [ -z "$restore" ] || rm -f -- "$home/restore" ;; esac
exit "$code"
