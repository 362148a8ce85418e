# Makes changes survive a power cut. After each script that changes a host, its file systems are synced, so a script needs these functions
# only to order its own steps. A sync of all file systems would wait for disks and servers that have nothing to do with etcd.

# The paths whose file systems a script may change, one on each line.
ed_disks="/etc$ed_nl/var/lib$ed_nl"

# Sets ed_path to the path itself, or to the nearest directory above it.
ed_nearest() {
  ed_path=$1
  until [ -d "$ed_path/" ]; do case $ed_path in */*) ed_path=${ed_path%/*} ;; *) ed_path=. ;; esac; done
}

# Sets ed_disks to one directory for each file system of these paths.
ed_find_disks() {
  for ed_path do shift; ed_nearest "$ed_path"; set -- "$@" "$ed_path/"; done
  ed_disks=$(stat -c '%d %n' -- "$@" | {
    ed_devices=' '
    while read -r ed_device ed_name; do
      case $ed_devices in *" $ed_device "*) ;; *) ed_devices="$ed_devices$ed_device "; printf '%s\n' "$ed_name" ;; esac
    done
  })$ed_nl
}

# Runs a command without the lock of the scripts. For `COMMAND 9<&-`, dash would move the descriptor in the calling shell until the
# command ends. `ed_end_scripts` would then miss that shell, and the script would continue without its controller.
ed_unlocked() (exec 9<&-; "$@")

ed_sync() { # paths, each with a line end
  ed_rest=$1
  set --
  while [ "$ed_rest" ]; do
    ed_nearest "${ed_rest%%"$ed_nl"*}"
    set -- "$@" "$ed_path/"
    ed_rest=${ed_rest#*"$ed_nl"}
  done
  # No signal ends a sync, so it must not hold the lock of the scripts.
  ! ed_unlocked sync -f -- "$@" 2>/dev/null || return 0
  # coreutils before 8.24 can only sync all file systems.
  case $(sync --help 2>&1) in *--file-system*) echo "the changes could not be written to the disk of $*" >&2; return 1 ;; esac
  ed_unlocked sync
}

# All that the script has changed so far is on the disks before it continues.
save_changes() { ed_sync "$ed_disks"; }

# Renames $1 to $2 on the same file system. Otherwise a power cut could keep the new name, but lose the content.
move_file() { ed_sync "$2$ed_nl" && mv -fT -- "$1" "$2" && ed_sync "$2$ed_nl"; }
