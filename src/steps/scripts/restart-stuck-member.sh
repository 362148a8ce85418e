# Restarts a running member that does not become healthy by itself. A busy host or an election may only need some seconds.
. ./member-functions.sh

must_reach "${1:-}" "${2:-}"
patience=10; [ "$deadline" -ge "$patience" ] || patience=$deadline
read_unit; restarts_before=$restarts
if ! await_member "$patience" ''; then
  state restarting
  begin_restart
  await_member "$deadline" "$old_pid" || report_and_roll_back
fi
forget_previous
start_dependents
