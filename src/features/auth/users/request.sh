# Sends one request to the member. Arguments: those of use-member.sh, then those of etcdctl.

. ../../../observe/use-member.sh

point_to_member
timeout -k 1 40 "$etcdctl" --dial-timeout=5s --command-timeout=30s "$@"
