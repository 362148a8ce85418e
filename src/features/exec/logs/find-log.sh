# Finds the log of the member. If the host does not have `unit`, another tool has set up its etcd. Then this script
# changes `unit`, or sets `pod_logs` to a pattern for the logs of a Pod, which has one for each of its containers.

pod_logs=''
if [ "$(systemctl show "$unit" -p LoadState 2>/dev/null)" = LoadState=not-found ]; then
  # A Pod that crashes again and again has no process most of the time.
  for pattern in '/var/log/pods/*/etcd/*.log' '/var/log/pods/kube-system_etcd-*/etcd/*.log'; do
    for log in $pattern; do [ ! -f "$log" ] || pod_logs=$pattern; done
  done
  # shellcheck disable=SC2013 # Paths without spaces
  for comm in $(grep -lsx etcd /proc/[0-9]*/comm); do
    group=$(grep -m 1 -o '[^/]*\.service$\|kubepods' "${comm%/comm}/cgroup") || continue
    case $group in
    *.service) unit=$group pod_logs=''; break ;;
    *) [ -z "$pod_logs" ] || break ;;
    esac
  done
fi
