# Arguments: the unit, and its file.

systemctl show "$1" -p ActiveState -p UnitFileState
grep -s '^# Managed by etcd-deploy' "$2" || :
