# Asks an etcd that another tool has set up. Each answer is one line that begins with its name. Arguments: those of use-member.sh;
# then, if it may have keys of the v2 API, the directories of its data and its log.

. ../../../observe/use-member.sh
. ../../../observe/probe/v2-keys.sh

read_unit
[ "$pid" != 0 ] || exit 0
point_to_member
echo "members $(etcdctl_soon member list -w json 2>/dev/null)"
echo "status $(etcdctl_soon endpoint status -w json 2>/dev/null)"
# If an unknown user can read, authentication is off.
if answer=$(with_login report etcdctl_soon get etcd-deploy/any --keys-only 2>&1); then
  etcdctl_soon --user=etcd-deploy-nobody:nothing get etcd-deploy/any --keys-only >/dev/null 2>&1 || echo 'auth on'
else
  case $answer in *'permission denied'* | *'user name is empty'* | *'invalid auth'*) echo 'auth on' ;; esac
  echo "trouble $(printf %s "$answer" | tail -n 1)"
fi
report_login "$answer"
# Flannel and old versions of Patroni use the v2 API.
if [ $# = 2 ]; then
  keys=$(served_v2_keys "$etcdctl") || keys=$(stored_v2_keys "$1" "$2" "$pid") || :
  case $keys in /*) echo "v2 $(printf '%s\n' "$keys" | head -n 5 | tr '\n' ' ')" ;; esac
fi
