# Arguments: the file, the ID that it had when the lock was taken, and "keep" if the controller could not read it.

if [ -f "$1" ]; then
  present=$(sha256sum <"$1")
  [ "${present%% *}" = "$2" ] || { echo "$1 has changed since it was read" >&2; exit 1; }
  if [ "$3" = keep ]; then
    kept=$1.unread-$(printf %.8s "$2")
    [ -e "$kept" ] || ln -- "$1" "$kept"
    save_changes
  fi
fi
folder=${1%/*}
# The user of etcd must be able to enter the parent directory.
[ -d "$folder" ] || { (umask 022; mkdir -p "${folder%/*}"); mkdir "$folder"; }
install_files
