# Arguments: data directory, WAL directory or empty, service, marker of a member that was ready, directory of previous files.

unit=$3.service was_ready=$4 previous=$5
. ../../steps/scripts/stop-unit.sh
# This fails for a unit that does not exist. The data of a member that still runs must not be renamed.
answer=$(stop_unit 2>&1) || [ "$(systemctl show "$unit" -p MainPID)" = MainPID=0 ] || { echo "$answer" >&2; exit 1; }
systemctl reset-failed "$unit" 2>/dev/null || :
(
. ../../steps/rename-data.sh
)
rm -rf -- "$was_ready" "$previous" "$previous.new"
