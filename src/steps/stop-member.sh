# Arguments: the member that becomes leader (or empty), then those of use-member.sh.

transferee=$1; shift
. ../observe/use-member.sh
. ./scripts/stop-unit.sh

. ./scripts/hand-over.sh

echo 'state stopping'
stop_unit
systemctl reset-failed "$unit" 2>/dev/null || :
