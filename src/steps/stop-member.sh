# Arguments: the member that becomes leader (or empty), then those of use-member.sh.

transferee=$1; shift
. ../observe/use-member.sh
. ./scripts/stop-unit.sh

. ./scripts/hand-over.sh

echo 'state stopping'
stop_unit
# A hold outlasts a boot, at which the units that are bound to the member cannot start.
[ -z "${is_held:-}" ] || [ ! -f "$dependents_record" ] || cp -- "$dependents_record" "$record_over_reboot"
systemctl reset-failed "$unit" 2>/dev/null || :
