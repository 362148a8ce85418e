# Precedes restart.sh, which calls this function last: the running member then loses access to its files. It gives those of the member's
# old IDs to its account. Arguments: the user, its old ID or empty, the group, its old ID or empty, the directories; then those of restart.sh.

new_user=$1 old_uid=$2 new_group=$3 old_gid=$4 renumbered=$5; shift 5
renumber_files() {
  for renumbered_dir in $renumbered; do
    [ -e "$renumbered_dir" ] || continue
    [ -z "$old_uid" ] || chown -hR --from="$old_uid" -- "$new_user" "$renumbered_dir/"
    [ -z "$old_gid" ] || chown -hR --from=":$old_gid" -- ":$new_group" "$renumbered_dir/"
  done
}
