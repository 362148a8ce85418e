# Arguments: the state directory, and the token of the run that saved the snapshot.

rm -rf -- "$1"/snapshot.*."$2" /var/tmp/snapshot.*."$2" "/etc/tmpfiles.d/etcd-deploy-snapshot.kept.$2.conf"
