# Arguments: the id of a member, its new peer URL, then those of use-member.sh.

member=$1 peer_url=$2; shift 2
. ../../observe/use-member.sh
. ./update-peer-url.sh

