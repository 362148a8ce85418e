# Arguments: the unit, its file, and the member's settings file.

systemctl show "$1" -p ActiveState -p UnitFileState
grep -s '^# Managed by etcd-deploy' "$2" || :
grep -sE '^ETCD_INITIAL_(CLUSTER_TOKEN|ADVERTISE_PEER_URLS)=' "$3" || :
