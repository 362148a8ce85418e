# Reports how far a starting member has read a large database, and sets `loading` while it advances. etcd first maps the file, which takes long
# only if it comes from the disk, and then reads it for its index.
# shellcheck disable=SC2034,SC2154 # commit-noop-entry.sh sets and uses variables
. ../../observe/disk/report-reading.sh

loading='' watched=''
watch_loading() {
  was_loading=$loading loading=''
  # The file of an empty database has 16 MiB already.
  find_data && stored=$(stat -c '%s %i' "$data/member/snap/db" 2>/dev/null) && [ "${stored% *}" -ge 33554432 ] || return 0
  # A member that receives the data of the leader gets a new file.
  [ "$watched" = "$pid ${stored#* }" ] || watched="$pid ${stored#* }" counter=RssFile loaded=''
  stored=${stored% *} loaded_before=$loaded
  read_counter
  if [ "$loaded_before" ] && [ $((loaded - loaded_before)) -ge 8388608 ]; then
    loading='loading its data'
    report_done "$loaded" "$stored"
  fi
  if [ "$counter" = RssFile ] && is_mapped && clear_marks "$pid"; then
    counter=Referenced loading=${loading:-$was_loading}
    read_counter
  elif [ "$was_loading" ] && [ -z "$loading" ]; then report_done "$stored" "$stored"
  fi
}
# With little memory, the file is never mapped completely.
is_mapped() { [ "$loaded" -ge "$stored" ] || { [ "$loaded_before" ] && [ -z "$loading" ]; }; }
read_counter() {
  case $counter in RssFile) counted_in=status ;; *) counted_in=smaps_rollup ;; esac
  loaded=$(($(sed -n "s/^$counter:\(.*\)kB/\1*1024/p" "/proc/$pid/$counted_in" 2>/dev/null || :) + 0))
}
