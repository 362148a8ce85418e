# Writes single files and directories to their disk. The jobs of timers use these functions too.

# The sync of the uutils ignores its files and syncs all file systems, unless it gets -d, which is fdatasync. That saves a directory
# completely, and a file with its size. GNU's has no -d before 8.24, and calls fsync without it.
ed_choose_sync() {
  [ -z "${ed_sync_data+set}" ] || return 0
  case $(sync --version 2>&1) in *uutils*) ed_sync_data=yes ;; *) ed_sync_data='' ;; esac
}
sync_files() { ed_choose_sync; sync ${ed_sync_data:+-d} -- "$@"; }
