# Copies the journal with `copyWith`: each closed segment once, under its name. The open one grows with each run, so its copy replaces an
# earlier one. It takes turns between two names, because a copy that is cut off must not be the only one.

# shellcheck disable=SC2031,SC2034,SC2154 # The settings file, segments.sh and save.sh set and use variables
# A copy that hangs must not prevent the next runs.
quietly() { timeout $((60 + $(size_of_copy) / 100000)) "$@"; }

copy_journal() { if [ "$copies" = directory ]; then copy_with_backup; else copy_segments; fi; }

copy_segments() {
  segments "$folder" >"$work/all"
  # The list forgets the segments that were removed.
  { grep -sxFf "$work/all" "$notes/copied" || :; } >"$work/copied"
  mv -f "$work/copied" "$notes/copied"
  deadline=$(($(date +%s) + 60))
  # shellcheck disable=SC2013 # The names have no spaces
  for segment in $(grep -vxFf "$notes/copied" "$work/all"); do
    if [ "$segment" = "$newest" ] && ! is_full "$segment"; then copy_open; continue; fi
    # The next run must not come late because many copies are left.
    [ "$(date +%s)" -le "$deadline" ] || return 0
    [ ! -e "$journal/$segment" ] || copy_beside "$journal/$segment" "$cluster-$segment"
    echo "$segment" >>"$notes/copied"
  done
  touch "$notes/all-copied"
}

copy_open() {
  has_news || return 0
  if [ "$turn" = a ]; then turn=b; else turn=a; fi
  copy_beside "$journal/$newest" "$cluster-$cluster_id-open-$turn-$node.journal.gz"
  note_copied
}

# For {directory}. The backup is one that the target has already, because the upload of a database would hold up the next runs.
copy_with_backup() {
  if has_news; then
    base=''
    for each in $(good_by_revision "$folder"); do
      read_info "$folder/$each"
      if [ "$i_copied" ]; then base=$each; break; fi
    done
    copy_directory journal "$base"
    note_copied
  fi
  touch "$notes/all-copied"
}

# An idle cluster also has news after each backup, as only a segment tells a restore that no writes followed that backup.
has_news() {
  read_name "$newest"
  turn=b copied_last='' newest_last=$s_last
  [ ! -e "$notes/open-copy" ] || read -r turn copied_last <"$notes/open-copy" || :
  [ "$copied_last" != "$newest_last" ] || [ -e "$notes/uncopied-leases" ] ||
    [ "$(find "$folder" -ignore_readdir_race -maxdepth 1 -name "*-$node.db" -newer "$notes/open-copy")" ]
}
note_copied() { echo "$turn $newest_last" >"$notes/open-copy"; rm -f "$notes/uncopied-leases"; }
