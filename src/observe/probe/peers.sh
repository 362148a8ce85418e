# Arguments: name, peer address and peer port of each other member.
. ../network/read-firewall.sh
command -v bash >/dev/null && command -v timeout >/dev/null || { see_firewall || :; exit 0; }
probe() {
  # Without this check, an unknown name would look like a blocked port.
  case $2 in
  *:*) ;;
  *[A-Za-z]*)
    found=$(timeout 5 getent ahosts "$2") || { echo "$1 unresolved"; return 0; }
    echo "$1 resolves ${found%%[[:space:]]*}" ;;
  esac
  code=0
  # shellcheck disable=SC2016 # bash expands them
  output=$(timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$2" "$3" 2>&1) || code=$?
  # A firewall that rejects connections, such as firewalld, answers "No route to host", or "Permission denied" for IPv6. A free port refuses
  # the connection.
  case $output in
  *'No route to host'* | *'Permission denied'*) code=rejected ;;
  *'Network is unreachable'*) code=unroutable ;;
  esac
  echo "$1 $code"
}
while [ $# -ge 3 ]; do probe "$1" "$2" "$3" & shift 3; done
wait
# This runs last, because the lines of the other probes would interrupt its long output.
see_firewall || :
