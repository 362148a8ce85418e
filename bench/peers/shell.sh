#!/usr/bin/env bash
# A script as an expert in OpenSSH, tar and systemd would write it for one fixed set of hosts: it works in parallel, connects once to each
# host and checks nothing. It cannot run twice, so `noop` is only an SSH login on each host, the minimum for any tool.
# Usage: shell.sh fresh|noop|status|rotate|restart WORK NAME=ADDRESS…
# Variables: SSH_CONFIG; RELEASE, the unpacked release; PACKED, an archive of its etcd and etcdctl, if it should be sent instead of them.
set -euo pipefail
what=$1 work=$2
shift 2
here=$(dirname "$0")
# shellcheck source=SCRIPTDIR/common.sh
. "$here/common.sh"

# Opens a connection that later commands share.
master() { remote -fNMS "$work/%n" "$1"; }

fresh() { # NAME ADDRESS
  tree_of "$1" "$2"
  local binaries=("$release/etcd" "$release/etcdctl") unpack=:
  [ -z "${PACKED:-}" ] || binaries=("$(basename "$PACKED")") unpack="tar -xzf /opt/$(basename "$PACKED") -C /opt"
  tar -cf - --owner=root --group=root -C "$work/tree/$1" etc -C "$(dirname "$RELEASE")" --transform 's,^\(etcd-v\|packed\),opt/\1,' "${binaries[@]}" |
    remote "$1" "$add_user; umask 022; tar -xf - -C / && $unpack && $enable && systemctl start --no-block etcd && $healthy"
}

noop() { remote "$1" true; }

rotate() { remote "$1" 'tar -xf - -C /etc && chown -R etcd: /etc/etcd && chmod 600 /etc/etcd/tls/*.key' <"$work/pki/$1.tar"; }

cluster=$(printf '%s,' "$@" | sed 's/=\([^,]*\),/=https:\/\/\1:2380,/g; s/,$//')
case $what in
  status)
    remote "${1%%=*}" "$ctl endpoint status --cluster -w table"
    exit
    ;;
  restart)
    for member in "$@"; do master "${member%%=*}" & done
    wait
    for member in "$@"; do remote -S "$work/%n" "${member%%=*}" "systemctl restart etcd && $healthy"; done
    for member in "$@"; do remote -S "$work/%n" -O exit "${member%%=*}" 2>/dev/null; done
    exit
    ;;
  rotate) rm -f "$work"/pki/*.tar ;;
esac
[ "$what" = noop ] || "$here/pki.sh" "$work" "$@"
pids=()
for member in "$@"; do "$what" "${member%%=*}" "${member#*=}" & pids+=($!); done
for pid in "${pids[@]}"; do wait "$pid"; done
