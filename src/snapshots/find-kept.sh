# Prints the directory, the age in seconds and the header of a snapshot that an interrupted download has left. Arguments: the state
# directory, and the token of that run.

for folder in "$1/snapshot.kept.$2" "/var/tmp/snapshot.kept.$2"; do
  # shellcheck disable=SC3067 # dash and bash have it. Any user could create this name in /var/tmp.
  [ ! -L "$folder" ] && [ -O "$folder" ] && [ -s "$folder/header" ] || continue
  touch -- "$folder"
  printf '%s\n' "$folder" $(($(date +%s) - $(stat -c %Y -- "$folder/expire")))
  cat -- "$folder/header"
  break
done
