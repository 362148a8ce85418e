# Runs before another script, whose arguments follow the unit. The change that waits for the member reports a failed start.

unit=$1
. ./scripts/stop-unit.sh
queue_start || :
shift
