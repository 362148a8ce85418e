# etcd reports no progress while it compacts, hashes or loads its database. But it reads the whole mapped file once, and Linux (from 4.14 on)
# counts the pages that a process has used since their marks were cleared. That reading sets the marks again, so no page leaves the cache early.

clear_marks() { [ -r "/proc/$1/smaps_rollup" ] && { echo 3 >"/proc/$1/clear_refs"; } 2>/dev/null; } # process
report_reading() { # bytes in use, process; ends like report_growth
  if [ "$1" -ge 16777216 ] && clear_marks "$2"; then report_growth "$1" "/proc/$2/smaps_rollup"; fi
}
