# Backs up the files, replaces them with `replace_files`, transfers the leadership, restarts the member and waits for it. The first two
# arguments are the new leader (or empty) and the paths of the replaced files.

transferee=$1 replaced=$2; shift 2
. ./member-functions.sh
. ./add-missing-backups.sh

must_reach "${1:-}" "${2:-}"
if [ "$replaced" ]; then
  # shellcheck disable=SC2086 # One path a word
  back_up_to "$previous.new" $replaced
  if [ -e "$previous/list" ]; then add_missing_backups; save_changes; else rm -rf "$previous"; move_file "$previous.new" "$previous"; fi
  replace_files
  systemctl daemon-reload
fi
. ./hand-over.sh

state stopping
[ -z "${renumbered:-}" ] || renumber_files
begin_restart
await_member "$deadline" "$old_pid" || report_and_roll_back
forget_previous
start_dependents
