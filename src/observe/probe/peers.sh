# Arguments: the mode, then name, peer address and peer port of each other member. `ports` resolves the names and connects,
# and `all` also reads the firewall.
. ../network/read-firewall.sh
mode=$1; shift
connect() {
  code=0
  # shellcheck disable=SC2016 # bash expands them
  output=$(timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1) || code=$?
}
probe() {
  # Without this check, an unknown name would look like a blocked port.
  case $2 in
  *:*) ;;
  *[A-Za-z]*)
    command -v getent >/dev/null || return 0
    found=$(timeout 5 getent ahosts "$2") || { echo "$1 unresolved"; return 0; }
    echo "$1 resolves ${found%%[[:space:]]*}" ;;
  esac
  command -v bash >/dev/null || return 0
  connect "$2" "$3"
  # One slow moment of a busy host must not end a rolling restart.
  [ "$mode $code" != 'ports 124' ] || connect "$2" "$3"
  # A firewall that rejects connections, such as firewalld, answers "No route to host", or "Permission denied" for IPv6. A free port refuses
  # the connection. A route of the type blackhole makes the address invalid.
  case $output in
  *'Connection refused'*) code=refused ;;
  *'No route to host'* | *'Permission denied'*) code=rejected ;;
  *'Network is unreachable'* | *'connect: Invalid argument'*) code=unroutable ;;
  esac
  echo "$1 $code"
}
if command -v timeout >/dev/null; then
  while [ $# -ge 3 ]; do probe "$1" "$2" "$3" & shift 3; done
  wait
fi
# This runs last, because the lines of the other probes would interrupt its long output.
[ "$mode" != all ] || see_firewall || :
