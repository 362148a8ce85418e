# Runs the unit of the journal, and prints the cause if it fails. The argument is the unit.

# `systemctl start` would only join a run that has begun, which may lack the latest writes.
while [ "$(systemctl show "$1" -p ActiveState)" = ActiveState=activating ]; do sleep 1; done
refusal=$(systemctl start "$1" 2>&1) || {
  journalctl --sync 2>/dev/null || :
  journalctl -u "$1" -n 8 --no-pager -o cat | sed -n 's/^journal failed: //p' | tail -n 1 | grep . || echo "$refusal"
  exit 1
}
