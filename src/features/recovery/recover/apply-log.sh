# Starts a member so that it applies the committed entries of its log to its database. Exits with 7 if the member cannot run.
# Without quorum, etcd answers no client, and SIGTERM ends it without a last commit. So this script waits until raft runs and the database
# has stopped changing. Arguments: database, seconds without a change, seconds for a start, then those of use-member.sh.

database=$1 needed=$2 patience=$3; shift 3
. ../../../observe/use-member.sh
. ../../../steps/scripts/member-works.sh

cannot_run() {
  journalctl -u "$unit" -n 200 --no-pager -o cat 2>/dev/null | grep -iE 'panic|fatal|refusing| C \|' | tail -n 1 | cut -c1-400 >&2
  exit 7
}
runs_raft() {
  journalctl -b -u "$unit" "_PID=$pid" -n 200 --no-pager -o cat 2>/dev/null | grep -qE 'starting a new election|failed to publish|publish error'
}
# Its file does not change while it loads, which takes minutes for gigabytes. It gets a second for each 2 MB.
still_loads() { [ "$seconds" -lt $((patience + ${now##* } / 2000000)) ] && works_this_second && seconds=$((seconds + 1)) && report_life; }
read_unit
if [ "$pid" = 0 ]; then
  systemctl reset-failed "$unit" 2>/dev/null || :
  systemctl restart --no-block "$unit" || exit 7
fi
seconds=0 quiet=0 first='' before='' has_begun=''
while [ "$quiet" -lt "$needed" ]; do
  sleep 1
  seconds=$((seconds + 1))
  read_unit
  # It has found a leader, which the next check reports.
  [ "$active" != active ] || exit 0
  [ "$pid" = "${first:-$pid}" ] || cannot_run
  if [ "$pid" = 0 ]; then
    if [ -z "$job" ] || [ "$sub" = auto-restart ] || [ "$seconds" -gt "$patience" ]; then cannot_run; fi
    continue
  fi
  first=$pid
  now=$(stat -c '%y %s' "$database")
  if [ "$has_begun" ] && [ "$now" = "$before" ]; then quiet=$((quiet + 1)); else quiet=0; fi
  before=$now
  if [ "$has_begun" = surely ] || runs_raft; then has_begun=surely
  # A member may write its messages to a file instead.
  elif [ "$seconds" -gt "$patience" ] && ! still_loads; then has_begun=probably
  else has_begun='' quiet=0; fi
done
