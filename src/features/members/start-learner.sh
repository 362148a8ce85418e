# Starts a learner. It rejects linearizable reads, so a serializable one must do. The deadline is extended while the learner receives data.
#
# A member is ready once it has applied the entry that publishes its URLs. If the leader's snapshot already contains that entry, the member
# never applies it, and sends it again only after 7 s. A restart sends it at once, and a learner has no vote that would be missed.
consistency=--consistency=s receives=yes
. ../../steps/scripts/member-functions.sh

# etcd writes the .snap file, and then renames the received database.
has_snapshot() {
  [ -d "${data:-/nowhere}/member/snap" ] || { read_unit; find_data; } || return 1
  for file in "$data"/member/snap/*.snap.db; do [ ! -e "$file" ] || return 1; done
  for file in "$data"/member/snap/*.snap; do [ -e "$file" ]; return; done
}
# Loading such a database twice would take longer than the wait.
is_large() { [ "$(stat -c %s "$data/member/snap/db" 2>/dev/null || echo 0)" -gt 268435456 ]; }

state starting
begin_job start
# After these seconds, a restart gains little.
read_seconds; worth_until=$((seconds + 4)) polls=0 old_pid=''
while job_is_pending && read_seconds && [ "$seconds" -lt "$worth_until" ]; do
  if has_snapshot; then polls=$((polls + 1)); fi
  if [ "$polls" -gt 3 ]; then is_large || begin_restart; break; fi
  pause
done
await_member "$deadline" "$old_pid" || report_and_roll_back
forget_previous
start_dependents
