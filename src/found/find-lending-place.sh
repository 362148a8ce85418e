# Prints the architecture, a directory for a lent etcdctl, and whether etcdctl is installed. Debian mounts /run with noexec.
# Argument: the path of an installed etcdctl, or empty.

uname -m
if grep -q ' /run [^ ]* [^ ]*noexec' /proc/mounts; then echo /var/lib/etcd-deploy-lent; else echo /run/etcd-deploy-lent; fi
[ ! -x "$1" ] || echo installed
