# Arguments: the unit, its file, the member's settings file, and the file of refuse-if-replaced.sh.

systemctl show "$1" -p ActiveState -p UnitFileState
grep -s '^# Managed by etcd-deploy' "$2" || :
grep -sE '^ETCD_INITIAL_(CLUSTER_TOKEN|ADVERTISE_PEER_URLS)=' "$3" || :
sed 's/^/refused /' "$4" 2>/dev/null || :
