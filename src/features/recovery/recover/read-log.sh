# Prints a line with the number of files of a write-ahead log, and the size and name of one of them; then its first bytes, packed.
# Arguments: the directory, which file (1 is the newest), how many bytes.

folder=$1 nth=$2 length=$3
set -- "$folder"/*.wal
[ -e "$1" ] || { echo "$folder has no log" >&2; exit 1; }
count=$#
shift $((count - nth))
echo "$count $(stat -Lc %s -- "$1") ${1##*/}"
head -c "$length" -- "$1" | gzip -1
