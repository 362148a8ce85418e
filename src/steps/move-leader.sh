# Arguments: the members that may become leader, then those of use-member.sh.

transferee=$1; shift
. ../observe/use-member.sh

. ./scripts/hand-over.sh
