# etcd takes the same lock, so no member can change the file meanwhile. A missing file gives an empty copy, which counts as damaged.
# Argument: the database.

if [ -e "$1" ]; then
  { flock -s -w 10 3 || { echo "a process still uses $1" >&2; exit 1; }; cat <&3; } 3<"$1"
fi
