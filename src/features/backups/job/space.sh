# The disk space that backups must leave free. All sizes are in KiB. `data` and `wal` are the directories of the member.

# shellcheck disable=SC2154 # The scripts that source this set the variables
free_in() { df -Pk "$1" | { read -r _; read -r _ _ _ free _; echo "$free"; }; }
# A kubelet evicts Pods when about 15 % are free.
fifth_of() { df -Pk "$1" | { read -r _; read -r _ total _; echo $((total / 5)); }; }
database_size() { if [ -e "$data/member/snap/db" ]; then echo $(($(stat -c %s "$data/member/snap/db") / 1024)); else echo 0; fi; }
shares_disk() { # directory
  for of_member in "$data" "$wal"; do
    [ -e "$of_member" ] || continue
    [ "$(stat -Lc %d "$1")" != "$(stat -Lc %d "$of_member")" ] || return 0
    # Subvolumes and datasets are devices of their own, but share their free space.
    case $(stat -fc %T "$1")/$(stat -fc %T "$of_member") in btrfs/btrfs | zfs/zfs) return 0 ;; esac
  done
  return 1
}
# A restore needs two copies of the database and two log files, and a defragmentation less. The rest is for growth until the next run.
reserve_in() { # directory, size of the database
  if shares_disk "$1"; then echo $((2 * $2 + 131072 + ($2 > 262144 ? $2 / 2 : 131072))); else echo 65536; fi
}
# Fails if the disk does. coreutils before 8.24 can only sync all file systems.
sync_disk() { case $(sync --help 2>&1) in *--file-system*) sync -f -- "$1" ;; *) sync ;; esac; }
