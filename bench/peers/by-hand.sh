#!/usr/bin/env bash
# The work with a large database, as an expert in etcd's tools would do it without a pause between the commands. It checks nothing.
# Usage: by-hand.sh restore|save|inspect|recover|killed WORK FILE NAME=ADDRESS…
# Variables: those of common.sh; COMPRESSION, yes or no, for ssh.
set -euo pipefail
what=$1 work=$2 file=$3
shift 3
here=$(dirname "$0")
# shellcheck source=SCRIPTDIR/common.sh
. "$here/common.sh"
first=${1%%=*} first_url=https://${1#*=}:2380

on() { remote -o "Compression=$COMPRESSION" -o ControlMaster=auto -o ControlPersist=5 -S "$work/%n" "$@"; }

# Makes a cluster of one from a file on the first host.
start_from() { # FILE FLAG…
  on "$first" "/opt/$release/etcdutl snapshot restore $* --data-dir /var/lib/etcd.new --name $first --initial-cluster $first=$first_url \
    --initial-advertise-peer-urls $first_url --initial-cluster-token $RANDOM --bump-revision 1000000000 --mark-compacted 2>/dev/null &&
    chown -R etcd: /var/lib/etcd.new && { [ ! -e /var/lib/etcd ] || mv /var/lib/etcd /var/lib/etcd.old; } &&
    mv /var/lib/etcd.new /var/lib/etcd && systemctl start etcd && $ctl --command-timeout=60s put by-hand yes"
}

prepare() { # NAME ADDRESS PROGRAM…
  local programs=("${@:3}")
  tree_of "$1" "$2"
  tar -cf - --owner=root --group=root -C "$work/tree/$1" etc -C "$(dirname "$RELEASE")" --transform 's,^etcd-v,opt/&,' "${programs[@]/#/$release/}" |
    on "$1" "$add_user; umask 022; tar -xf - -C / && $enable"
}

# The first host gets the link for itself. The others are prepared while it restores, and then join as learners.
restore() {
  "$here/pki.sh" "$work" "$@"
  cluster=$first=$first_url
  prepare "$first" "${1#*=}" etcd etcdctl etcdutl
  on "$first" 'cat >/var/lib/snapshot.db' <"$file"
  local pids=()
  state=existing
  for member in "${@:2}"; do
    cluster+=",${member%%=*}=https://${member#*=}:2380"
    prepare "${member%%=*}" "${member#*=}" etcd etcdctl & pids+=($!)
  done
  start_from /var/lib/snapshot.db
  for pid in "${pids[@]}"; do wait "$pid"; done
  for member in "${@:2}"; do
    id=$(on "$first" "$(patiently "$ctl member add ${member%%=*} --learner --peer-urls https://${member#*=}:2380")" | sed -n 's/^Member *\([0-9a-f]*\) added.*/\1/p')
    on "${member%%=*}" "$start_learner"
    # After it has received the database, a learner needs one more entry to become ready.
    on "$first" "$(patiently "$ctl put by-hand yes && $ctl member promote $id")"
  done
  for member in "${@:2}"; do on "${member%%=*}" 'timeout 600 systemctl start etcd'; done
}

# Returns once the database has arrived. If that has the entry with which the learner has published itself, the learner waits 7 s for it in
# vain. Unless the database is large, a restart is faster.
# shellcheck disable=SC2016 # For the shell of the host
start_learner='systemctl start --no-block etcd; snap=/var/lib/etcd/member/snap
  timeout 600 sh -c "until ls $snap/*.snap && ! ls $snap/*.snap.db; do sleep 0.1; done" >/dev/null 2>&1 || exit
  [ "$(stat -c %s $snap/db)" -gt 268435456 ] || timeout 0.4 systemctl start etcd || systemctl restart --no-block etcd'

# After SIGTERM, etcd waits up to 7 s for its clients. A former leader may also be asking its dead peers for their versions, for 7 s each.
stop_at_once='systemctl stop --no-block etcd; systemctl kill -s KILL etcd 2>/dev/null; systemctl stop etcd'

# Only etcd can apply its log, and it tells that it is done only once it has a leader. No client knows these ports.
apply_log() {
  local url=http://127.0.0.1:23790
  on "$first" "/opt/$release/etcd --data-dir /var/lib/etcd --force-new-cluster --election-timeout 50 --heartbeat-interval 10 \
    --listen-client-urls $url --advertise-client-urls $url --listen-peer-urls http://127.0.0.1:23800 >/dev/null 2>&1 &
    /opt/$release/etcdctl --endpoints $url --dial-timeout=60s --command-timeout=60s get any && kill \$! && { wait || :; }"
}

patiently() { # COMMAND
  echo "tries=0; until { $1; } 2>/dev/null; do tries=\$((tries + 1)); [ \$tries -lt 2000 ] || exit 1; sleep 0.2; done"
}

case $what in
  restore) restore "$@" ;;
  save) on "${2%%=*}" "$ctl snapshot save /var/lib/saved.db >/dev/null 2>&1 && cat /var/lib/saved.db && rm /var/lib/saved.db" >"$file" ;;
  inspect) sha256sum "$file" && "$RELEASE/etcdutl" snapshot status "$file" ;;
  recover) on "$first" "$stop_at_once" && start_from /var/lib/etcd/member/snap/db --skip-hash-check ;;
  killed) apply_log && start_from /var/lib/etcd/member/snap/db --skip-hash-check ;;
esac
for member in "$@"; do remote -S "$work/%n" -O exit "${member%%=*}" 2>/dev/null || :; done
