/** Covers /sys/fs with a copy that has the files by which scripts recognise SELinux. No container can load a policy. */
export const enforcingSelinux = `mkdir -p /run/fs/cgroup /run/fs/selinux/booleans; printf 1 >/run/fs/selinux/enforce
mount --rbind /sys/fs/cgroup /run/fs/cgroup; mount --rbind /run/fs /sys/fs`
