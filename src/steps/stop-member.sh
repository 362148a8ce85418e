# Arguments: the member that becomes leader (or empty), then those of use-member.sh.

transferee=$1; shift
. ../observe/use-member.sh

. ./scripts/hand-over.sh

echo 'state stopping'
systemctl stop "$unit"
systemctl reset-failed "$unit" 2>/dev/null || :
