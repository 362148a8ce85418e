# Arguments: data directory, WAL directory or empty, service, marker of a member that was ready, directory of previous files.

unit=$3.service was_ready=$4 previous=$5
. ../../steps/scripts/stop-unit.sh
stop_unit
systemctl reset-failed "$unit" 2>/dev/null || :
(
. ../../steps/rename-data.sh
)
rm -rf -- "$was_ready" "$previous" "$previous.new"
