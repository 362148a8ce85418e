# Runs the unit of the journal, and prints the cause if it fails. Arguments: the unit, the seconds by which this host follows the first one,
# the directory of the backups, the seconds to wait without progress.
. ../../observe/disk/unless-hanging.sh

run_job() { # unit
  # `systemctl start` would only join a run that has begun, which may lack the latest writes.
  while [ "$(systemctl show "$1" -p ActiveState)" = ActiveState=activating ]; do sleep 1; done
  refusal=$(systemctl start "$1" 2>&1) || {
    journalctl --sync 2>/dev/null || :
    journalctl -u "$1" -n 8 --no-pager -o cat | sed -n 's/^journal failed: //p' | tail -n 1 | grep . || echo "$refusal"
    exit 1
  }
}
unless_hanging "$4" "$3" "$1" run_job "$1"
# The timer counts from the last run, so from now on all hosts would read their members at the same moment. One more run restores their turns.
timer=${1%.service}.timer
if [ "$2" != 0 ] && systemctl is-active --quiet "$timer"; then
  systemd-run --quiet --on-active="$2s" --timer-property=AccuracySec=1s \
    /bin/sh -c "systemctl is-active --quiet $timer && systemctl start --no-block $1; :" >/dev/null 2>&1 || :
fi
