# Prints the architecture, unless the host has this release. Arguments: etcd, etcdctl, and the release.
# etcdctl prints the release, as etcd 3.4 and older do not run on arm64 without a further variable.

[ -x "$1" ] && ETCDCTL_API=3 "$2" version 2>&1 | grep -qxF "etcdctl version: $3" || uname -m
