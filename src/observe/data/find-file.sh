# Prints the inode, size and path of a file, or nothing. Arguments: its last known path; its inode if it is the database of a member, or empty;
# the data directory.

for file in "$1" "$3"/member.[0-9]*/snap/"${1##*/}"; do
  if [ -f "$file" ] && { [ -z "$2" ] || [ "$(stat -Lc %i -- "$file")" = "$2" ]; }; then
    stat -Lc '%i %s %n' -- "$file"
    break
  fi
  [ "$2" ] || break
done
