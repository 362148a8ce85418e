#!/bin/sh
# Starts etcd-deploy with the Node.js of its package, from any directory and through symbolic links.
here=$(readlink -f -- "$0")
here=${here%/bin/*}

refuse() {
  echo "etcd-deploy: this package needs $1" >&2
  echo "Install it on a newer system, or use the npm package with your own Node.js 26 or newer." >&2
  exit 2
}

# Without these checks, the answer of an old or foreign system would be "not found" or a list of missing symbols.
[ -e "@LOADER@" ] || refuse "Linux on @ARCH@ with glibc 2.28 or newer; @LOADER@ does not exist."
glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null)
case $glibc in
  "glibc 2."[0-9] | "glibc 2."[01][0-9] | "glibc 2.2"[0-7]) refuse "glibc 2.28 or newer; this system has $glibc." ;;
esac
exec "$here/node/bin/node" "$here/bin/etcd-deploy.js" "$@"
