# If an unknown user can read, authentication is disabled.

. ../../observe/use-member.sh

point_to_member
answer=$(etcdctl_soon get etcd-deploy/any --keys-only 2>&1) || { printf '%s\n' "$answer" | tail -n 1; exit 0; }
etcdctl_soon --user=etcd-deploy-nobody:nothing get etcd-deploy/any --keys-only >/dev/null 2>&1 || { echo refused; exit 0; }
if etcdctl_soon user get root >/dev/null 2>&1; then echo 'allowed, with root'; else echo allowed; fi
