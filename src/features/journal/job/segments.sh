# The segments of the journal, in the directory `journal` beside the backups of a cluster. A name is ID-AFTER-LAST-FROM-TO-SUM-NODE.journal.gz:
# the segment leads from one revision to another, and has the runs between two times. read/segment.ts reads the same names.

# shellcheck disable=SC2034,SC2154 # catalog.sh and the scripts that source this set and use variables
segments() { # directory of one cluster. Prints the names of this host's segments, the oldest first
  for listed in "$1"/journal/*.journal.gz; do
    read_name "${listed##*/}"
    if is_own "$s_node" && [ -e "$listed" ]; then echo "${listed##*/}"; fi
  done | sort -t - -k3,3n -k2,2n -k5,5n
}
read_name() {
  rest=${1#*-}
  s_after=${rest%%-*} rest=${rest#*-}
  s_last=${rest%%-*} rest=${rest#*-}
  s_from=${rest%%-*} rest=${rest#*-}
  s_to=${rest%%-*} rest=${rest#*-}
  s_sum=${rest%%-*} rest=${rest#*-}
  s_node=${rest%.journal.gz}
}
sum_of() { sha256sum <"$1" | cut -c1-16; }
journal_kib() { # directory of one cluster
  # A run may replace the newest segment meanwhile.
  segments "$1" | { cd "$1/journal" && xargs -r du -k --; } 2>/dev/null |
    { total=0; while read -r kib _; do total=$((total + kib)); done; echo "$total"; }
}

# A damaged segment becomes a gap, which a new backup closes. A run may have replaced the newest segment meanwhile.
is_intact() { # directory of one cluster, name
  read_name "$2"
  [ "$(sum_of "$1/journal/$2" 2>/dev/null)" != "$s_sum" ] && [ -e "$1/journal/$2" ] || return 0
  mv -f "$1/journal/$2" "$1/journal/damaged"
  return 1
}

# Prints the revisions that lie between the newest good backup, or else the first segment, and the unbroken end of the journal.
gap_after_backup() ( # directory of one cluster
  base=$(newest_good "$1") start=0 reach=-1 saved=''
  if [ "$base" ]; then read_info "$1/$base"; saved=$i_revision; fi
  for segment in $(segments "$1"); do
    read_name "$segment"
    saved=${saved:-$s_after}
    [ "$s_after" -le "$reach" ] || start=$s_after missing=$((reach < saved ? saved + 1 : reach + 1))
    reach=$s_last
  done
  [ "$start" -le "${saved:-0}" ] || echo "$missing to $start"
)

# Removes the segments between a backup and the next one, and earlier ones that continue no other backup.
remove_following() ( # backup without its ending
  of_cluster=${1%/*}
  read_info "$1"
  [ -d "$of_cluster/journal" ] || return 0
  gone=$i_revision next='' bases='' reach=-1 was_good=''
  ! is_good || was_good=yes
  for other in $(good_by_revision "$of_cluster" | entries "$of_cluster"); do
    read_entry "$other"
    [ "$i_name" != "${1##*/}" ] || continue
    bases="$bases $i_revision"
    [ "$i_revision" -lt "$gone" ] || next=$i_revision
  done
  [ "$was_good" ] && [ "$next" ] || return 0
  # The next run continues the newest segment.
  for segment in $(segments "$of_cluster" | sed '$d'); do
    read_name "$segment"
    [ "$s_last" -le "$next" ] || break
    stays=''
    [ "$s_after" -gt "$reach" ] || [ "$s_after" -ge "$gone" ] || stays=yes
    for base in $bases; do
      if [ "$base" = "$s_after" ] || { [ "$base" -gt "$s_after" ] && [ "$base" -lt "$s_last" ]; }; then stays=yes; fi
    done
    if [ "$stays" ]; then reach=$s_last; else rm -f -- "$of_cluster/journal/$segment"; fi
  done
)
