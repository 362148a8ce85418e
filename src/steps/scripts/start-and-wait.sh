# Starts the member, and rolls back if it is not healthy in time.

state starting
begin_job start
await_member "$deadline" "" || report_and_roll_back
forget_previous
start_dependents
