# Prints the status of the member of this host, or only `starting` if it has not had a leader since its start, and so would not answer.
# Arguments: those of use-member.sh.

. ../../../observe/use-member.sh

read_unit
[ "$active $sub" != 'activating start' ] || { echo starting; exit 0; }
point_to_member
etcdctl_soon endpoint status -w json
