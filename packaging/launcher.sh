#!/bin/sh
# Starts etcd-deploy with the Node.js of its package, from any directory and through symbolic links.
here=$(readlink -f -- "$0")
here=${here%/bin/*}

refuse() {
  echo "etcd-deploy: this package needs $1" >&2
  echo "${2:-Install it on a newer system, or use the npm package with your own Node.js 26 or newer.}" >&2
  exit 2
}

# Without these checks, the answer of an old or foreign system would be "not found" or a list of missing symbols.
[ -e "@LOADER@" ] || refuse "Linux on @ARCH@ with glibc 2.28 or newer; @LOADER@ does not exist."
glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null)
case $glibc in
  "glibc 2."[0-9] | "glibc 2."[01][0-9] | "glibc 2.2"[0-7]) refuse "glibc 2.28 or newer; this system has $glibc." ;;
esac
# With this variable, glibc only lists the libraries of a program.
case $(LD_TRACE_LOADED_OBJECTS=1 "$here/node/bin/node" 2>/dev/null) in
  *"libatomic.so.1 => not found"*)
    refuse "the library libatomic.so.1." "Install it with: apt install libatomic1, dnf install libatomic, or zypper install libatomic1"
    ;;
esac
exec "$here/node/bin/node" "$here/bin/etcd-deploy.js" "$@"
