# Patches the database of a member that has never run. Arguments: those of patch_database.

. ./patch-database.sh

install_files
# etcd takes the same lock.
{
  flock -w 10 3 || { echo "a process uses $1" >&2; exit 1; }
  patch_database "$@"
} 3<"$1"
