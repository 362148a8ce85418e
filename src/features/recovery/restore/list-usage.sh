# Prints the KiB that each entry of a directory takes, the backups if they are on the same file system, and the rest of that file system.
# Arguments: the directory, which may be missing; the directory of the backups, or empty.

. ../../../observe/disk/unless-hanging.sh
folder=$1 backups=$2 at=$1
unless_hanging 5 "$backups" '' ls -- "$backups" >/dev/null 2>&1 || backups=''
while [ ! -e "$at" ]; do at=${at%/*}; [ "$at" ] || at=/; done
set --
for entry in "$folder"/* "$folder"/.[!.]*; do [ ! -e "$entry" ] || [ "$entry" = "$backups" ] || set -- "$@" "$entry"; done
if [ -d "$backups" ] && [ "$(stat -c %d "$backups")" = "$(stat -c %d "$at")" ]; then set -- "$backups" "$@"; fi
listed=0
if [ $# -gt 0 ]; then
  # A running member may delete a file meanwhile, which du reports as an error.
  sizes=$(du -sxk -- "$@") || :
  printf '%s\n' "$sizes"
  for kib in $(printf '%s\n' "$sizes" | cut -f 1); do listed=$((listed + kib)); done
fi
df -Pk "$at" | { read -r _; read -r _ _ used _ _ mount; printf '%s\tother files in %s\n' "$((used > listed ? used - listed : 0))" "$mount"; }
