# Starts the units that an earlier run has stopped with a member that now runs. Arguments: those of read-member-arguments.sh.
. ./read-member-arguments.sh
. ./stop-unit.sh
. ./start-dependents.sh

start_dependents
