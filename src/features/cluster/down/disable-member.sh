# Arguments: the service. If other members stop now too, also the peer port in hex, and the arguments of use-member.sh.

service=$1 peer_port=${2:-}
leads() (
  shift 2
  . ../../../observe/use-member.sh
  point_to_member
  status=$(etcdctl_soon endpoint status -w fields 2>/dev/null) || exit 1
  id_of() { printf '%s\n' "$status" | sed -n "s/^\"$1\" : //p"; }
  [ "$(id_of MemberID)" = "$(id_of Leader)" ]
)
has_peers() { grep -qsE ":$peer_port [0-9A-F]+:[0-9A-F]{4} 01 " /proc/net/tcp /proc/net/tcp6; }
# A stopping leader hands over to a connected follower. If that one stops meanwhile, it logs "leader transfer took too long" after 7 s.
if [ "$peer_port" ] && leads "$@"; then
  tries=30
  while [ "$tries" -gt 0 ] && has_peers; do tries=$((tries - 1)); sleep 0.1; done
fi
pid=$(systemctl show "$service.service" -p MainPID); pid=${pid#MainPID=}
unit=$service.service
. ../../../steps/scripts/stop-unit.sh
systemctl disable "$unit" 2>&1
stop_unit 2>&1
systemctl reset-failed "$service.service" 2>/dev/null || :
# systemd gives up on a process that hangs in the kernel, and reports success.
case $pid in [1-9]*) [ ! -d "/proc/$pid" ] || { echo "process $pid cannot be killed; reboot this host" >&2; exit 1; } ;; esac
