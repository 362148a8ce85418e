# Runs before a restart. Gives the files of the member's old IDs to its account, which has other IDs now.
# Arguments: the user, its old ID or empty, the group, its old ID or empty, the directories; then those of the script that follows.

for folder in $5; do
  [ -e "$folder" ] || continue
  [ -z "$2" ] || chown -hR --from="$2" -- "$1" "$folder/"
  [ -z "$4" ] || chown -hR --from=":$4" -- ":$3" "$folder/"
done
shift 5
