# Stops a member that has no leader. After SIGTERM, etcd waits up to 7 s for the requests of its clients, which cannot end without one.
# Argument: the unit.

unit=$1
. ../../../steps/scripts/stop-unit.sh
record_dependents
keep_stopped
systemctl stop --no-block "$unit" "$alone"
sleep 0.2
systemctl kill -s KILL "$unit" 2>/dev/null || :
await_stop
forget_spared_dependents
systemctl reset-failed "$unit" 2>/dev/null || :
