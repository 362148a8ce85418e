# For an etcd that runs beside the member.

# An outgoing connection blocks its port too, even for a minute after its end. So sockets in every state count, and the search begins below the
# ports that Linux and Kubernetes assign by default. The PID separates scripts that search at the same time.
# shellcheck disable=SC2120 # The argument is optional
free_port() { # optional: a port that this script has chosen already
  port=$((${1:-$((28400 + $$ % 250 * 2))} + 1))
  while grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$port") " /proc/net/tcp /proc/net/tcp6; do port=$((port + 1)); done
  echo "$port"
}
