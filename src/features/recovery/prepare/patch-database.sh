# Adds one transaction to a database that no process uses. It counts only once the first pages are written.

patch_database() { # the database, the file with the patch, the size of its head, the position of its tail
  truncate -s "$4" -- "$1"
  tail -c "+$(($3 + 1))" -- "$2" >>"$1"
  dd if=/dev/null of="$1" conv=notrunc,fsync status=none
  dd if="$2" of="$1" bs="$3" count=1 conv=notrunc,fsync status=none
  rm -f -- "$2"
}
