# etcd reports a success even if it could not cancel the downgrade.

. ./until-status.sh

until_status '"downgradeInfo":{}' etcdctl_soon downgrade cancel
