# Prints the work on this host that no defragmentation may overlap, if it still runs after the wait. Arguments: the name of the service,
# the longest wait in seconds.

service=$1 left=$2
is_starting() { [ "$(systemctl show "$1.service" -p ActiveState)" = ActiveState=activating ]; }
# A serving member finishes its defragmentation even if the client that asked for it has ended.
defragments() {
  pid=$(systemctl show "$service.service" -p MainPID)
  grep -qs '/snap/db\.tmp' "/proc/${pid#*=}/maps" || is_starting "$service-defrag"
}
saves() {
  # shellcheck disable=SC2013 # These paths have no spaces
  for comm in $(grep -lsx etcdctl /proc/[0-9]*/comm); do
    case $(tr '\0' ' ' 2>/dev/null <"${comm%/comm}/cmdline") in *' snapshot '*save*) return 0 ;; esac
  done
  is_starting "$service-backup"
}
while :; do
  if defragments; then work=defragmentation; elif saves; then work=backup; else exit 0; fi
  [ "$left" -gt 0 ] || break
  left=$((left - 1))
  sleep 1
done
echo "$work"
[ "$2" = 0 ]
