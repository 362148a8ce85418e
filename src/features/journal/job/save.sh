# Saves all changes since the last run, and the time. Its timer starts it; it opens no port and ends after each run. The argument is the
# settings file of the backups. read/contents.ts describes what a segment contains.

# shellcheck disable=SC1090,SC2034,SC2154 # The settings file sets and uses variables
set -eu
umask 077
. "$1"
. ../../backups/job/common.sh
. ../../backups/info/catalog.sh
. ../../backups/job/space.sh
. ../../backups/job/retention.sh
. ../../backups/job/members.sh
. ../../backups/job/copy.sh
. ../../backups/job/metrics.sh
. ./watch.sh
. ./leases.sh
. ./copy.sh

fail() { printf 'journal failed: %s\n' "$1" >&2; exit 1; }
is_full() { [ "$(stat -c %s "$journal/$1")" -ge 4194304 ]; }

# Sets `last` to the revision that is saved, and `open` to the segment that this run continues, if there is one.
find_end() {
  open=''
  while newest=$(segments "$folder" | tail -n 1); [ "$newest" ] && ! is_intact "$folder" "$newest"; do
    echo "$newest does not match its checksum, and was set aside" >&2
  done
  if [ "$newest" ]; then
    last=$s_last
    [ "$last" -le "$target" ] || fail "${from%%=*} has only revision $target, but $journal has $last; to check its data: etcd-deploy status --deep"
    if is_near "$last"; then
      # Several hosts could continue the segment of a former node at once.
      [ "$s_node" != "$node" ] || is_full "$newest" || { [ "$s_after" != "$s_last" ] && [ $((now - s_from)) -ge 3600 ]; } || open=$newest
      return 0
    fi
    echo "this host is $((target - last)) revisions behind, and reading them all would stall the writes of ${from%%=*}" >&2
  fi
  last=$target base=$(newest_good "$folder")
  [ "$base" ] || return 0
  read_info "$folder/$base"
  if [ "$i_revision" -gt 0 ] && [ "$i_revision" -lt "$target" ] && is_near "$i_revision"; then last=$i_revision; fi
}

# On a disk without the data, the reserve has no room for the next backup, which matters more than the journal.
keep_reserve() {
  needed=$(reserve_in "$directory" "$(database_size)")
  shares_disk "$directory" || needed=$((needed + $(database_size)))
  [ "$(free_in "$directory")" -lt "$needed" ] || return 0
  exec 7<"$directory"
  code=0; flock -n 7 2>/dev/null || code=$?
  [ "$code" != 1 ] || fail "a backup or its test needs the free space in $directory"
  give_up_until "$needed"
  exec 7<&-
  [ "$(free_in "$directory")" -ge "$needed" ] || fail "$(($(free_in "$directory") / 1024)) MiB free for $directory, $((needed / 1024)) MiB must stay free"
}

# The segment is written again, because a crash in the middle of an append would damage all later runs. gzip reads joined files as one.
save() {
  while [ "$last" -lt "$target" ]; do
    read_changes
    if [ "$is_too_slow" ]; then
      echo "${from%%=*} could not send revisions $((last + 1)) to $target in time, and a second attempt would stall it again" >&2
      open='' last=$target
      break
    fi
    [ "$compacted" ] || break
    [ "$compacted" -gt "$last" ] || fail "${from%%=*} has refused the watch from revision $last"
    echo "revisions $((last + 1)) to $compacted were compacted before this host could save them" >&2
    open='' last=$compacted
    [ "$target" -ge "$last" ] || target=$last now_ms=$(($(date +%s%N) / 1000000))
  done
  ask_leases
  now=$((now_ms / 1000)) after=$last began=$now
  if [ "$open" ]; then read_name "$open"; after=$s_after began=$s_from; fi
  {
    if [ "$open" ]; then cat "$journal/$open"; else echo "#journal 1 $cluster_id $after" | gzip; fi
    [ ! -s "$work/leases" ] || gzip <"$work/leases"
    [ "$last" = "$target" ] || cat "$work/changes"
    echo "#mark $now_ms $target" | gzip
  } >"$work/new"
  rm -f "$work/changes"
  keep_reserve
  sync_files "$work/new" "$work/pending"
  newest=$cluster_id-$after-$target-$began-$now-$(sum_of "$work/new")-$node.journal.gz
  mv "$work/new" "$journal/$newest"
  mv -f "$work/pending" "$notes/pending-leases"
  sync_files "$journal" "$notes"
  [ -z "$open" ] || rm -f "$journal/$open"
  [ ! -s "$work/leases" ] || touch "$notes/uncopied-leases"
  [ "$last" = "$target" ] || echo "saved revisions $((last + 1)) to $target from ${from%%=*}"
}

# This host cannot know what the others have, so each gap of its own starts a backup. That job keeps the disk budget.
close_gap() {
  gap=$(gap_after_backup "$folder")
  [ "$gap" ] && [ "$(systemctl show "$backup_unit" -p ActiveState)" != ActiveState=activating ] || return 0
  base=$(newest_good "$folder")
  has_room=$(($(free_in "$directory") >= $(reserve_in "$directory" "$(database_size)") + $(database_size)))
  # A backup that has failed would fail again in each run, unless the disk has room now.
  attempt="$gap $base $has_room"
  if grep -qsxF "$attempt" "$notes/backup-tried" && is_younger "$notes/backup-tried" 600; then return 0; fi
  echo "$attempt" >"$notes/backup-tried"
  # Of the backups for gaps, only one in each interval counts for `keep`. So frequent gaps cannot push out the older backups.
  if ! is_younger "$notes/backup-started" "$backup_every"; then touch "$notes/backup-started"
  elif [ "$(time_of "$folder/$base.db")" -ge "$(time_of "$notes/backup-started")" ]; then record "$folder/$base" interim=yes; fi
  echo "this host lacks revisions $gap, so it starts a new backup"
  systemctl start --no-block "$backup_unit" || echo "$backup_unit could not be started" >&2
}

# Earlier releases kept these beside the segments.
take_old_notes() {
  mkdir -p "$notes"
  for note in copied all-copied open-copy uncopied-leases pending-leases backup-tried backup-started; do
    [ ! -e "$journal/$note" ] || mv -f "$journal/$note" "$notes/" || :
  done
}

is_younger() { since=$((now - $(time_of "$1"))); [ "${since#-}" -lt "$2" ]; } # file, seconds
time_of() { stat -c %Y "$1" 2>/dev/null || echo 0; }
journal_metrics() { # directory of one cluster
  metric=etcd_deploy_host_journal_timestamp_seconds s_to=0
  echo "# HELP $metric The time up to which this host has saved the journal, and up to which it has copied it; 0 for never."
  echo "# TYPE $metric gauge"
  newest=$(segments "$1" | tail -n 1)
  [ -z "$newest" ] || read_name "$newest"
  echo "$metric{etcd_cluster=\"$cluster\",member=\"$node\",kind=\"saved\"} $s_to"
  echo "$metric{etcd_cluster=\"$cluster\",member=\"$node\",kind=\"copied\"} $(time_of "$1/journal/.host-$node/all-copied")"
}

metrics=${metrics%-backup.prom}-journal.prom folder=$(present_folder) work=''
trap '[ -z "$work" ] || rm -rf "$work"; write_metrics "$folder" journal_metrics' EXIT
trap 'exit 1' HUP INT TERM
find_member
folder=$directory/$cluster_id now=$((now_ms / 1000))
journal=$folder/journal
# Hosts may share the directory, so each has its own for what it remembers between runs.
notes=$journal/.host-$node
work=$notes/.work
[ -d "$notes" ] || take_old_notes
rm -rf "$work"
mkdir -p "$work"
keep_reserve
find_end
save
close_gap
if [ "$copies" ]; then copy_journal; fi
