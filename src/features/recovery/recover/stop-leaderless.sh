# Stops a member that has no leader. After SIGTERM, etcd waits up to 7 s for the requests of its clients, which cannot end without one.
# Argument: the unit.

systemctl stop --no-block "$1"
sleep 0.2
systemctl kill -s KILL "$1" 2>/dev/null || :
systemctl stop "$1"
systemctl reset-failed "$1" 2>/dev/null || :
