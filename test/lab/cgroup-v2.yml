# For machines with only cgroup v2. Docker gives each host a cgroup namespace, so a host sees only its own cgroups, but mounts them
# read-only. Without that namespace (`default-cgroupns-mode: host`), the host does not boot: it could change the machine's cgroups.
x-cgroup: &cgroup
  command:
    - sh
    - -c
    - grep -qx 0::/ /proc/self/cgroup && mount -o remount,rw /sys/fs/cgroup && exec /sbin/init
services:
  node1: *cgroup
  node2: *cgroup
  node3: *cgroup
  node4: *cgroup
  node5: *cgroup
  node6: *cgroup
  node7: *cgroup
  bastion: *cgroup
