# Lets a script ask the member of its own host. Takes `memberAccess` (etcdctl-shell.ts) from the front of the arguments.
# Most scripts need only `point_to_member`, and then `etcdctl_soon`. Each file below lists the variables that it sets.
# Names that begin with `_` are private to these files, as POSIX shells have no local variables.

unit=$1.service
# This program exists if the host keeps the password of root, or was lent it.
as_root=${ed_loan:-/etc/$1-login}/etcdctl-as-root
etcdctl=$2
admin_ca=$3 admin_cert=$4 admin_key=$5
# The first line is the URL in the inventory. Only a member that another tool has set up has more: see read_found.
nl='
'
wanted_url=${6%%"$nl"*}
found=${6#"$wanted_url"}
shift 6

. ./member/unit.sh
. ./member/endpoint.sh
. ./member/etcdctl.sh
