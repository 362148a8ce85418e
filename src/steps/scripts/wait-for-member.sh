# Waits for a running member that is not healthy yet.
. ./member-functions.sh

read_unit; restarts_before=$restarts
# The journal of the running process began with its start.
started=$(systemctl show "$unit" -p ExecMainStartTimestampMonotonic 2>/dev/null) || :
case ${started#*=} in '' | 0 | *[!0-9]*) ;; *) read_seconds; began=$((began - seconds + ${started#*=} / 1000000)) ;; esac
await_member "$deadline" "" || report_and_roll_back
forget_previous
start_dependents
