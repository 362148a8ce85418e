# The part of the scheduled test that checks the journal.

. ./segments.sh
test_journal() { # directory of one cluster
  damaged='' intact=0
  for segment in $(segments "$1"); do
    if is_intact "$1" "$segment"; then intact=$((intact + 1)); else damaged="$damaged $segment"; fi
  done
  gap=$(gap_after_backup "$1")
  [ -z "$damaged" ] || { echo "test failed: segments of the journal do not match their checksums, and were set aside:$damaged" >&2; exit 1; }
  [ -z "$gap" ] || { echo "test failed: the journal on this host lacks revisions $gap after the newest backup" >&2; exit 1; }
  echo "checked the journal: $intact segments, no gap after the newest backup"
}
