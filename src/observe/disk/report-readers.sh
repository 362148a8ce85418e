# Reports the progress of a job whose programs read a large file one after the other, each as a part of its own.
# shellcheck disable=SC2154 # prelude.sh sets ed_bytes and reads ed_reporter
. ./report-reading.sh

report_readers() { # bytes, a path in the arguments of these programs; ends like report_growth
  end_report
  [ "$1" -ge 16777216 ] || return 0
  read -r job_shell _ </proc/self/stat
  (exec 2>/dev/null 3<&- 8<&- 9<&-; follow_readers "$1" "$2") &
  # shellcheck disable=SC2034 # See above
  ed_reporter=$!
}
follow_readers() {
  followed=''
  while sleep 1 >/dev/null && [ -d "/proc/$job_shell" ]; do
    reader=''
    # shellcheck disable=SC2013 # These paths have no spaces
    for comm in $(grep -lsxE 'etcd|etcdctl|etcdutl|head' /proc/[0-9]*/comm); do
      ! grep -qsaF -- "$2" "${comm%/comm}/cmdline" || reader=${comm%/comm}
    done
    [ "$reader" ] || continue
    [ "$reader" = "$followed" ] || followed=$reader counter=$reader first=0 reported=0
    ed_measure "$counter"
    [ "$((ed_bytes - first))" -gt "$reported" ] || continue
    reported=$((ed_bytes - first))
    report_done "$reported" "$1"
    # etcd maps the file, reads it for its index, and again for a hash.
    if [ "$reported" -ge "$1" ] && clear_marks "${reader#/proc/}"; then
      counter=$reader/smaps_rollup reported=0
      ed_measure "$counter"; first=$ed_bytes
    fi
  done
}
