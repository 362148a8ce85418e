# Clears the alarm NOSPACE. etcdctl can only clear all alarms, so this reads them again right before. Arguments: those of use-member.sh.
. ../../observe/use-member.sh

point_to_member
alarms=$("$etcdctl" --command-timeout=20s alarm list)
case $alarms in *CORRUPT*) printf 'etcd has another alarm, which must stay: %s\n' "$alarms" >&2; exit 1 ;; esac
"$etcdctl" --command-timeout=20s alarm disarm
# A lease needs room like a key, and changes none. If it is rejected, the alarm is back, and the controller sees that.
etcdctl_soon lease grant 1 >&2 || :
