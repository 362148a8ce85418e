# Runs the unit of the job, and prints the journal of this run without the lines in which systemd repeats its result. Arguments: the
# unit, the directory of the backups, the database of the member.
. ../../observe/report-readers.sh

[ -e "/etc/systemd/system/$1" ] || exit 5
# `systemctl start` would only join a run that has begun, whose snapshot may lack the latest writes.
while [ "$(systemctl show "$1" -p ActiveState)" = ActiveState=activating ]; do sleep 1; done
report_readers "$(stat -c %s -- "$3" 2>/dev/null || echo 0)" "$2"
began=$(date +%s.%6N) code=0
refusal=$(systemctl start "$1" 2>&1) || code=1
end_report
journalctl --sync 2>/dev/null || :
journalctl -u "$1" --since "@$began" --no-pager -o cat 2>&1 |
  grep -vE "^(Starting|Finished|Started|Stopped|Failed to start) |: Main process exited, code=exited|: Failed with result 'exit-code'|^removed [^ ]*$" |
  tail -n 40 | grep . || echo "$refusal"
exit "$code"
