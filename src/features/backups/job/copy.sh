# Runs `copyWith`. `copy_paths` are the absolute paths in its words.

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # The settings file and catalog.sh set and use variables, and each copy has its own
# Also copies those that an earlier run could not copy. Begins with the newest, because the first failure ends it. A suspect backup is not
# copied, because its copy would have no mark.
copy_all() { # directory of one cluster
  for each in $(good_by_revision "$1"); do
    read_info "$1/$each"
    [ -z "$i_copied" ] || continue
    copying=$1/$each file=$1/$each.db name=$cluster-$each.db
    check_targets
    copy_and_sync || fail "copyWith could not copy $each.db; the backups on this host are complete. The sandbox of its unit hides /home and /root, and makes /usr, /etc and the data of etcd read-only"
    # Only the description tells which journal continues a copy.
    if [ "${journal_every:-}" ]; then copy_description "$1/$each"; fi
    if [ -f "${shared_state:-}" ]; then copy_beside "$shared_state" "$cluster-$each.state.age"; fi
    record "$copying" "copied=$(utc now)"
    copying=''
  done
}

copy_description() { # backup without its ending
  { cat "$1.info"; echo "cluster_id=$cluster_id"; } >"$folder/.info.part"
  copy_beside "$folder/.info.part" "$cluster-${1##*/}.info"
  rm -f "$folder/.info.part"
}

# Copies a further file. It gets its name here too, because a command need not use {name}.
copy_beside() { # file, name of its copy
  link=$(mktemp -d "$folder/.copy.XXXXXX")
  code=0
  (
    name=$2 file=$link/$2
    ln -- "$1" "$file" 2>/dev/null || cp -- "$1" "$file" || fail "cannot prepare the copy of $name"
    check_targets
    copy_and_sync || fail "copyWith could not copy $name"
  ) || code=$?
  rm -rf "$link"
  [ "$code" = 0 ] || exit 1
}

# A copy on a local disk must not count as made while it is only in the cache.
copy_and_sync() {
  copy_with || return 1
  for target in $copy_paths; do
    until [ -d "$target/" ]; do target=${target%/*}; done
    [ ! -w "$target/" ] || sync_disk "$target/" || return 1
  done
}

check_targets() {
  for target in $copy_paths; do
    # The copy would fill the disk below the mount point, and count as a copy in another place.
    # shellcheck disable=SC2013 # fstab escapes spaces
    for mount in $(sed -n 's/^[[:space:]]*[^#[:space:]][^[:space:]]*[[:space:]]\{1,\}\(\/[^[:space:]]*[^/[:space:]]\).*/\1/p' /etc/fstab 2>/dev/null); do
      case $target/ in "$mount"/*) mountpoint -q "$mount" || fail "copyWith was not run for ${file##*/}: $mount is in /etc/fstab, but not mounted" ;; esac
    done
    if [ -d "$target" ] && shares_disk "$target"; then
      [ "$(free_in "$target")" -ge $(($(reserve_in "$target" "$(database_size)") + $(stat -c %s "$file") / 1024)) ] ||
        fail "copyWith was not run for ${file##*/}: $target is on the disk of etcd's data, which has too little free space"
    fi
  done
}
