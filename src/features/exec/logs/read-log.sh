# Prints the journal of a unit. If the host does not have this unit, the etcd there may still run as another tool has set it up. Arguments: the
# unit, how many lines a container's log is printed from its end, `-F` to follow it or empty, then the other arguments of journalctl.

unit=$1 lines=$2 follow=$3; shift 3
if [ "$(systemctl show "$unit" -p LoadState 2>/dev/null)" = LoadState=not-found ]; then
  # shellcheck disable=SC2013 # Paths without spaces
  for comm in $(grep -lsx etcd /proc/[0-9]*/comm); do
    group=$(grep -m 1 -o '[^/]*\.service$\|kubepods' "${comm%/comm}/cgroup") || continue
    case $group in
    *.service) unit=$group; break ;;
    kubepods)
      # The kubelet keeps the logs of a Pod there, also those of earlier containers.
      # shellcheck disable=SC2012 # Its own names
      file=$(ls -t /var/log/pods/*/etcd/*.log 2>/dev/null | head -n 1)
      # shellcheck disable=SC2086 # Empty, or one word
      [ -z "$file" ] || exec tail -n "$lines" $follow "$file" ;;
    esac
  done
fi
exec journalctl "--unit=$unit" "$@"
