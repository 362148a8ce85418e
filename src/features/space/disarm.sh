# Clears the alarm NOSPACE, and tries a write. etcdctl can only clear all alarms, so this reads them again right before. Arguments: those of
# use-member.sh.

refuse_corrupt() {
  . ../../observe/use-member.sh
  point_to_member
  alarms=$("$etcdctl" --command-timeout=20s alarm list)
  case $alarms in *CORRUPT*) printf 'etcd has another alarm, which must stay: %s\n' "$alarms" >&2; exit 1 ;; esac
}
refuse_corrupt "$@"
set -- yes "$@"
. ../recovery/restore/prove-writes.sh
