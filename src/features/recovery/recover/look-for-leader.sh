# Starts a stopped member, so that a leader which still serves beyond a broken network shows itself: the unit then becomes active. Exits with 7
# if the member cannot run. Arguments: its peer port in hexadecimal, seconds to listen for a leader, seconds for a start, then those of
# use-member.sh.

port=$1 needed=$2 patience=$3; shift 3
. ../../../observe/use-member.sh
. ../../../steps/scripts/member-works.sh
. ../../../steps/scripts/stop-unit.sh

cannot_run() {
  journalctl -u "$unit" -n 200 --no-pager -o cat 2>/dev/null | grep -iE 'panic|fatal|refusing| C \|' | tail -n 1 | cut -c1-400 >&2
  exit 7
}
# etcd opens the port first, and accepts connections only once raft runs. Until then, the kernel queues those of its peers.
no_peer_waits() { grep -qsE "^ *[0-9]+: [0-9A-F]+:$port 0+:0000 0A [0-9A-F]+:0+ " /proc/net/tcp /proc/net/tcp6; }

read_unit
if [ "$pid" = 0 ]; then
  systemctl reset-failed "$unit" 2>/dev/null || :
  allow_start
  # The restart ends the pause after a crash, and the start brings what the unit requires.
  systemctl start --no-block "$unit" && systemctl restart --no-block "$unit" "$alone" || exit 7
fi
waited=0 listened=0 first=''
while :; do
  read_unit
  # It has found a leader, which the next check reports.
  [ "$active" != active ] || exit 0
  [ "$pid" = "${first:-$pid}" ] || cannot_run
  [ "$listened" -lt "$needed" ] || exit 0
  [ "$waited" -le $((patience * 10)) ] || cannot_run
  if [ "$pid" = 0 ]; then
    if [ -z "$job" ] || [ "$sub" = auto-restart ]; then cannot_run; fi
    sleep 0.1; waited=$((waited + 1))
    continue
  fi
  first=$pid
  # Loading takes minutes for gigabytes.
  if works_this_second; then listened=0
  elif no_peer_waits; then listened=$((listened + 1))
  else listened=0 waited=$((waited + 10)); fi
done
