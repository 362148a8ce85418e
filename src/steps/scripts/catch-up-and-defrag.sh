# Makes the file of a stopped member as small as those of the others, and leaves the member stopped. Only a running member can apply the
# compaction that it has missed. So it runs for a moment without a quota, with which it would raise the alarm for the whole cluster.
# Arguments: the program that defragments, the data directory, its user and group, the KiB that must be free, then those of member-functions.sh.

tool=$1 data_dir=$2 user=$3 group=$4 needed=$5; shift 5
. ./member-functions.sh
. ./defrag-file.sh

free=$(df -Pk "$data_dir" | { read -r _; read -r _ _ _ free _; echo "$free"; })
[ "$free" -ge "$needed" ] || { echo "$((free / 1024)) MiB are free for $data_dir, $((needed / 1024)) MiB are needed" >&2; exit 1; }
point_to_member
added=/run/systemd/system/$unit.d/zz-catch-up
# Clients cannot reach the member meanwhile.
listens=''
case $ETCDCTL_ENDPOINTS in *://127.* | *://\[::1\]:*) listens=ETCD_LISTEN_CLIENT_URLS=$ETCDCTL_ENDPOINTS ;; esac
# The member is ready once it has caught up. It rejects the compaction, but not before it has finished the earlier ones.
write_unit '' <<UNIT
Environment=$(env | grep '^ETCDCTL_' | tr '\n' ' ')
ExecStart=/bin/sh -c 'mkdir -p ${added%/*}; { echo ETCD_QUOTA_BACKEND_BYTES=-1; echo "$listens"; } >$added.env'
ExecStart=/bin/sh -c '{ echo "[Service]"; echo EnvironmentFile=$added.env; } >$added.conf'
ExecStart=$systemctl daemon-reload
ExecStart=-$systemctl reset-failed $unit
ExecStart=$(command -v timeout) $((2 * deadline + (needed - 131072) / 2000)) $systemctl start $unit
ExecStart=-$etcdctl --command-timeout=24h compaction --physical 1
ExecStopPost=-$systemctl stop $unit $alone
ExecStopPost=/bin/sh -c 'rm -f $added.env $added.conf /run/systemd/system/$defrag; rmdir --ignore-fail-on-non-empty ${added%/*}'
ExecStopPost=$systemctl daemon-reload
UNIT
state 'catching up'
allow_start
run_unit
[ -z "$failed" ] || { echo 'the member did not catch up' >&2; fail_with_journal "$unit"; }

state defragmenting
write_defrag_unit stop
run_unit
[ -z "$failed" ] || fail_with_journal "$defrag"
