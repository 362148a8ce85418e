# Prints the status of the member of this host. Arguments: those of use-member.sh.

. ../../../observe/use-member.sh

point_to_member
etcdctl_soon endpoint status -w json
