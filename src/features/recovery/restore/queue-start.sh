# Starts the member without waiting for it. Argument: the service.

unit=$1.service
. ../../../steps/scripts/stop-unit.sh
queue_start
