# Reboots the host, whose member is stopped. The next start of the member waits for the units that depend on it. Argument: the service.

unit=$1.service
. ../../steps/scripts/stop-unit.sh
record_dependents
[ -z "$dependents" ] || printf '%s\n' "$dependents" >"$record_over_reboot"
systemctl reboot
