# Runs `copyWith`. `copy_paths` are the absolute paths in its words. `copies` is `directory` if it takes {directory} instead of {file}.

# shellcheck disable=SC2030,SC2031,SC2034,SC2154 # The settings file and catalog.sh set and use variables, and each copy has its own
# Also copies those that an earlier run could not copy. A suspect backup is not copied, because its copy would have no mark.
copy_all() { # directory of one cluster
  uncopied=$(for entry in $(good_by_revision "$1" | entries "$1"); do read_entry "$entry"; [ "$i_copied" ] || echo "$i_name"; done)
  # The newest comes first, because the first failure ends the run.
  for each in $uncopied; do
    copying=$1/$each
    if [ "$copies" != directory ]; then copy_files "$each"
    # One directory has them all, so that its last version always has the newest.
    elif [ -z "${is_copied:-}" ]; then copy_directory backup "$uncopied"; is_copied=yes; fi
    record "$copying" "copied=$(utc now)"
    copying=''
  done
  [ -z "$uncopied" ] || echo 'copied with copyWith'
}

copy_files() { # name of a backup
  file=$folder/$1.db name=$cluster-$1.db
  run_copy "$1.db"
  # Only the description tells which journal continues a copy. Without a journal, a command may rely on getting only databases.
  if [ "${journal_every:-}" ]; then
    copied_description "$1" >"$folder/.info.$1.part"
    copy_beside "$folder/.info.$1.part" "$cluster-$1.info"
    rm -f "$folder/.info.$1.part"
  fi
  if [ -f "${shared_state:-}" ]; then copy_beside "$shared_state" "$cluster-$1.state.age"; fi
}

copied_description() { # name of a backup
  cat "$folder/$1.info" && echo "cluster_id=$cluster_id" || return 1
  [ "${journal_every:-}" ] || echo journal=no
}

# Copies a further file. It gets its name here too, because a command need not use {name}.
copy_beside() { # file, name of its copy
  link=$(mktemp -d "$folder/.copy.XXXXXX")
  code=0
  (
    name=$2 file=$link/$2
    link_as "$1" "$file" || fail "cannot prepare the copy of $name"
    run_copy "$name"
  ) || code=$?
  rm -rf "$link"
  [ "$code" = 0 ] || exit 1
}

# Copies all that a restore needs at once: backups, their descriptions, the journal after them, and the shared state. The path is the same
# in each run of a job, so that a program that keeps versions of a directory reads only the new files.
copy_directory() { # job, names of backups with the newest first, if any
  outgoing=$folder/.copy.$1-$node code=0
  (
    fill_directory "$2" || fail "cannot prepare the copy in $outgoing"
    file=$outgoing name=$cluster-$(date -u +%Y-%m-%dT%H-%M-%SZ)-$node-$1
    run_copy "the $1"
  ) || code=$?
  rm -rf "$outgoing"
  [ "$code" = 0 ] || exit 1
}

fill_directory() { # names of backups with the newest first
  rm -rf "$outgoing" && mkdir "$outgoing" || return 1
  i_revision=0
  for saved in $1; do
    read_info "$folder/$saved"
    link_as "$folder/$saved.db" "$outgoing/$cluster-$saved.db" && copied_description "$saved" >"$outgoing/$cluster-$saved.info" || return 1
    [ ! -f "${shared_state:-}" ] || link_as "$shared_state" "$outgoing/$cluster-$saved.state.age" || return 1
  done
  for saved in $(segments "$folder"); do
    read_name "$saved"
    [ "$s_last" -ge "$i_revision" ] || continue
    # The job of the journal may have replaced its newest segment meanwhile, and then copies that itself.
    link_as "$folder/journal/$saved" "$outgoing/$cluster-$saved" || [ ! -e "$folder/journal/$saved" ] || return 1
  done
}

link_as() { ln -- "$1" "$2" 2>/dev/null || cp -- "$1" "$2"; }

run_copy() { # what it copies, for an error
  # Tells a waiting command that a hanging program belongs to the copy. The shell cannot be marked, so a program touches each target first.
  export ETCD_DEPLOY_COPYING="$1"
  for target in $copy_paths; do stat -L -- "$target" >/dev/null 2>&1 || :; done
  check_targets
  # A pipe would stay open as long as a tunnel or an agent that the command has started.
  output=$(mktemp "$folder/.copy.XXXXXX") || fail "cannot prepare the copy of $1"
  if ! copy_with_output; then fail "copyWith could not copy $1: $answer"; fi
  # A copy on a local disk must not count as made while it is only in the cache.
  for target in $copy_paths; do
    until [ -d "$target/" ]; do target=${target%/*}; done
    [ ! -w "$target/" ] || sync_disk "$target/" || fail "copyWith could not copy $1: $target/ cannot be written to its disk"
  done
  unset ETCD_DEPLOY_COPYING
}

# Sets `answer` to the end of the command's output, in one line. The log gets all of it in whole lines, also if systemd ends the job.
copy_with_output() {
  answer=$(
    trap 'grep -a "" "$output" >&2 || :; rm -f "$output"' EXIT
    trap 'exit 1' HUP INT TERM
    copy_with >"$output" 2>&1 && exit 0 || code=$?
    said=$(tr '\r' '\n' <"$output" | grep -a '[^[:space:]]' | tail -n 3 | cut -c1-300 | tr '\n' ' ')
    if [ "$code" = 124 ]; then why='it did not end in time'; else why="exit code $code"; fi
    printf '%s(%s)' "$said" "$why"
    exit 1
  )
}

size_of_copy() { du -sb "$file" | cut -f 1; }

check_targets() {
  for target in $copy_paths; do
    # The copy would fill the disk below the mount point, and count as a copy in another place.
    # shellcheck disable=SC2013 # fstab escapes spaces
    for mount in $(sed -n 's/^[[:space:]]*[^#[:space:]][^[:space:]]*[[:space:]]\{1,\}\(\/[^[:space:]]*[^/[:space:]]\).*/\1/p' /etc/fstab 2>/dev/null); do
      case $target/ in "$mount"/*) mountpoint -q "$mount" || fail "copyWith was not run for ${file##*/}: $mount is in /etc/fstab, but not mounted" ;; esac
    done
    if [ -d "$target" ] && shares_disk "$target"; then
      [ "$(free_in "$target")" -ge $(($(reserve_in "$target" "$(database_size)") + $(size_of_copy) / 1024)) ] ||
        fail "copyWith was not run for ${file##*/}: $target is on the disk of etcd's data, which has too little free space"
    fi
  done
}
