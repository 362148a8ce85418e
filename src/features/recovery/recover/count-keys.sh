# Prints the number of keys that the member of this host has. A login needs a leader, so none is tried.
# Arguments: those of use-member.sh.

. ../../../observe/use-member.sh

point_to_member
# Older releases lack --count-only. The one key of the answer stays on the host.
with_login never etcdctl_soon get '' --prefix --keys-only --limit=1 --consistency=s -w fields | sed -n 's/^"Count" : //p'
