# Stops the member and defragments its file. It needs `tool`, `data_dir`, `user`, `group` and the variables of use-member.sh.
# shellcheck disable=SC2154 # See above

# systemd does the work, so that it ends in order even if the controller is lost.
defrag=${unit%.service}-defrag.service systemctl=$(command -v systemctl) failed=''
runuser=$(command -v runuser) || { echo 'runuser: not found; it is a part of util-linux' >&2; exit 1; }
write_unit() { # lines of the section Unit; those of the section Service come from stdin
  (umask 022; { printf '[Unit]\nDescription=defragmentation of %s\n%s\n\n[Service]\nType=oneshot\nTimeoutStartSec=0\nEnvironment=ETCDCTL_API=3\n' "$unit" "$1"; cat; } >"/run/systemd/system/$defrag")
  systemctl daemon-reload
}
# `Before` delays every start of the member until the end: etcd must not open a file that is about to be replaced. A start by
# another unit cancels the job of the stop, so that is repeated.
write_defrag_unit() { # the job for the member afterwards: start or stop
  ed_choose_sync
  record_dependents
  afterwards="stop $unit $alone"
  # For systemd, a backslash in a command line begins an escape.
  [ "$1" = stop ] || afterwards="start -- $unit $(dependents_to_start | sed 's/\\/&&/g' | tr '\n' ' ')"
  write_unit "Before=$unit" <<UNIT
ExecStart=$(command -v timeout) 150 /bin/sh -c 'until $systemctl stop $unit $alone; do sleep 0.1; done'
ExecStart=$systemctl --no-block $afterwards
ExecStart=/bin/sh -c 'rm -f $data_dir/member/snap/db.tmp*'
ExecStart=$runuser -u $user -g $group -- $tool defrag --data-dir $data_dir
ExecStopPost=/bin/sh -c 'rm -f $data_dir/member/snap/db.tmp* /run/systemd/system/$defrag; sync ${ed_sync_data:+-d }$data_dir/member/snap'
UNIT
}
# shellcheck disable=SC2034 # The calling script reads `failed`
run_unit() {
  systemctl start "$defrag" 2>/dev/null || failed=yes
  systemctl reset-failed "$defrag" 2>/dev/null || :
}
fail_with_journal() { # unit
  journalctl -u "$1" --since "@$began" --no-pager -o cat | grep -v '"level":"info"' | tail -n 12 | cut -c1-500 >&2
  exit 1
}
