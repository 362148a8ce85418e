# Removes backups: those that `keep` does not ask for, and then the oldest if the disk is too small.

# shellcheck disable=SC2030,SC2154 # The settings file and catalog.sh set the variables
. ../../journal/job/segments.sh
remove() { remove_following "$1"; rm -f -- "$1.db" "$1.info"; echo "removed ${1##*/}.db${2:-}"; }

# Keeps the last ones, and the newest of each day and week. Suspect and interim backups and those with a future date take the place of no other.
remove_old() { # directory of one cluster
  good=$(good_by_revision "$1")
  mark_drop "$1" "$good"
  newest=$(echo "$good" | sed -n 1p) tested=$(last_tested "$1") era='' settled=0
  for entry in $(by_date "$1" | entries "$1"); do
    read_entry "$entry"; each=$i_name
    this_era=past; ! is_future "$each" || this_era=future
    [ "$this_era" = "$era" ] || era=$this_era place=0 count=0 days=0 weeks=0 day='' week=''
    place=$((place + 1)) keep=''
    if is_good && ! is_interim; then count_good; elif [ "$place" -le "$keep_last" ]; then keep=yes; fi
    # The last tested one is known to work, and only its description records the test.
    case $each in "$newest" | "$tested") keep=yes ;; esac
    [ "$keep" ] || remove "$1/$each"
  done
}
# The journal marks a backup for a gap if it needs the next one within the same interval.
is_interim() { [ "$i_interim" ] && [ -z "$i_kept" ]; }
count_good() {
  count=$((count + 1))
  [ "$count" -gt "$keep_last" ] || keep=yes
  # Two backups must be later than the end of a hold, so that one run with a wrong clock does not end it.
  if [ "$era$count" = past2 ]; then stamp_of "$each"; settled=$stamp; fi
  if [ "$i_kept" ]; then stamp_of "$i_kept"; [ "$stamp" -lt "$settled" ] || keep=yes; fi
  [ "${each%%T*}" != "$day" ] || return 0
  day=${each%%T*} days=$((days + 1))
  [ "$days" -gt "$keep_daily" ] || keep=yes
  [ "$weeks" -lt "$keep_weekly" ] || return 0
  this_week=$(date -u -d "$day" +%G-%V)
  [ "$this_week" != "$week" ] || return 0
  week=$this_week weeks=$((weeks + 1)) keep=yes
}

# Holds the last backup before a large drop of keys, which may have been a mistake. A drop can take several runs. See also key-drop.ts.
mark_drop() { # directory of one cluster, its good backups by revision
  [ "$2" ] || return 0
  left='' since=0 hold_start=$(date -u -d "$hold_days days ago" +%Y%m%d%H%M%S)
  for entry in $(echo "$2" | entries "$1"); do
    read_entry "$entry"; each=$i_name
    [ "$i_keys" ] || continue
    [ "$left" ] || { left=$i_keys; continue; }
    stamp_of "$each"
    [ -z "$i_kept" ] && [ "$stamp" -ge "$since" ] || return 0
    lost=$((i_keys - left))
    if [ "$lost" -gt 0 ] && [ $((4 * lost)) -ge "$i_keys" ] && { [ "$lost" -ge 10 ] || [ "$left" = 0 ]; }; then
      record "$1/$each" "dropped=$(utc now)" "dropped_to=$left" "kept_until=$(utc "$hold_days days")"
      echo "the number of keys has dropped from $i_keys to $left, so $each.db stays for $hold_days days"
      return 0
    fi
    since=$hold_start
  done
}

# Lists the backups that may be given up for space: suspect and interim ones, then the oldest, then those that are tested or held. Of each cluster ID, the
# newest good one and the newest one before a drop of keys always stay.
expendable() { # `spare-tested` leaves out the last tested one
  for of_cluster in "$directory"/*; do
    # Right after a restore, the user may still need any backup of the earlier cluster.
    [ -z "${restore:-}" ] || [ "$of_cluster" = "$folder" ] || continue
    newest=$(newest_good "$of_cluster") tested=$(last_tested "$of_cluster") held='' owner=''
    # Another cluster may use the same directory, and earlier releases did not record the name.
    if [ "$of_cluster" = "$folder" ] || grep -qsxF "cluster=$cluster" "$of_cluster"/*.info; then owner=$cluster; fi
    for entry in $(by_date "$of_cluster" | entries "$of_cluster"); do
      read_entry "$entry"; each=$i_name
      rank=1
      if ! is_good || is_interim; then rank=0
      elif [ "$i_kept" ] && is_future "$i_kept"; then rank=2; [ "$held" ] || { held=yes; continue; }
      elif [ "$each" = "$tested" ]; then rank=2; fi
      [ "${1:-}$each" != "spare-tested$tested" ] || [ "$of_cluster" != "$folder" ] || continue
      if [ "$each" != "${newest:=$each}" ] && [ "${i_cluster:-$owner}" = "$cluster" ]; then echo "$rank $each $of_cluster/$each"; fi
    done
  done | sort | cut -d ' ' -f 3
}
give_up_until() { # KiB that must be free, argument of `expendable`
  [ "$(free_in "$directory")" -lt "$1" ] || return 0
  # Some file systems report freed space late, so count it here.
  lacking=$(($1 - $(free_in "$directory")))
  for each in $(expendable "${2:-}"); do
    [ "$lacking" -gt 0 ] || break
    lacking=$((lacking - $(stat -c %s "$each.db") / 1024 - $(journal_kib "${each%/*}")))
    remove "$each" ': the disk is too small for all backups'
    lacking=$((lacking + $(journal_kib "${each%/*}")))
  done
  sync_disk "$directory" || :
}
protect_member() { # size of the database in KiB
  if shares_disk "$directory"; then give_up_until "$(reserve_in "$directory" "$1")"; fi
}
# Other programs may use the same file system. This is no reason to refuse a backup, or to lose the only record of the last test.
# Backups within a hundredth of the file system stay: deleting them would lose history, and help nobody.
leave_fifth() { # KiB that a new backup will take
  fifth=$(fifth_of "$directory") available=$(free_in "$directory")
  [ "$available" -lt $((fifth + $1)) ] || return 0
  at_most=$((available + $(du -sk "$directory" | cut -f 1) - fifth / 20))
  give_up_until $(((fifth < at_most ? fifth : at_most) + $1)) spare-tested
}

# Gives up nothing unless that makes enough room. The new backup may borrow the space of the one that it will replace.
make_room() { # directory of one cluster, size of the database in KiB
  protect_member "$2"
  reserve=$(reserve_in "$directory" "$2") available=$(free_in "$directory")
  needed=$((reserve + $2)) possible=$available
  [ "$available" -lt "$needed" ] || return 0
  spare=$(expendable '' | sed 's/$/.db/')
  # shellcheck disable=SC2086 # One path a word
  for bytes in ${spare:+$(stat -c %s -- $spare)}; do possible=$((possible + bytes / 1024)); done
  possible=$((possible + $(journal_kib "$1")))
  replaced=$(newest_good "$1") borrowed=0 why=''
  if shares_disk "$directory"; then
    why=", of which $((reserve / 1024)) MiB must stay free for etcd"
    [ -z "$replaced" ] || borrowed=$(($(stat -c %s "$1/$replaced.db") / 1024))
    [ "$borrowed" -le "$2" ] || borrowed=$2
  fi
  [ $((possible + borrowed)) -ge "$needed" ] || fail "$((available / 1024)) MiB free for $directory, $((needed / 1024)) MiB needed$why"
  give_up_until "$needed"
  # The new backup has newer data than the whole journal.
  if [ "$(segments "$1")" ] && [ $(($(free_in "$directory") + borrowed)) -lt "$needed" ]; then
    for each in $(segments "$1"); do rm -f -- "$1/journal/$each"; done
    echo 'removed the journal: the disk is too small for it and a new backup'
  fi
}

# Runs that were killed have left these. Other hosts and clusters may use the same directory, and a test takes less than a day.
remove_incomplete() { # directory of one cluster
  for left in "$1"/.*.part "$1"/*.info; do
    writer=${left##*/}; writer=${writer#*Z-}; writer=${writer%.info}; writer=${writer%.part}
    # etcdctl adds a second `.part`.
    if is_own "$writer" && is_own "${writer%.part}" && [ ! -e "${left%.info}.db" ]; then rm -f "$left"; fi
  done
  find "$directory" -mindepth 2 -maxdepth 2 \( -name '.*.part' -o -name '.test.*' -o -name '.copy.*' \) -mmin +1500 -exec rm -rf {} + || :
}
