# Retries, because etcd rejects a downgrade in the first seconds after another change of the minor version.

. ./until-status.sh

enable_downgrade() { etcdctl_soon downgrade validate "$1" && etcdctl_soon downgrade enable "$1"; }
until_status "\"targetVersion\":\"$1.0\"" enable_downgrade "$1"
