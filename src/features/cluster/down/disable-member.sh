# Arguments: the service; if this member leads others that stop now too, its peer port in hex.

# A stopping leader hands over to a connected follower, and waits 7 s if that one stops meanwhile.
tries=20
while [ "${2:-}" ] && [ "$tries" -gt 0 ] && grep -qsE ":$2 [0-9A-F]+:[0-9A-F]{4} 01 " /proc/net/tcp /proc/net/tcp6; do
  tries=$((tries - 1)); sleep 0.1
done
systemctl disable --now "$1.service" 2>&1
systemctl reset-failed "$1.service" 2>/dev/null || :
