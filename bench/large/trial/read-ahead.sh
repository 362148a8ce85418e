#!/bin/sh
# The hosts of the lab share one memory, so they push each other's databases out of the cache. etcd and etcdutl then read one page at a time,
# fifteen times slower than the disk can. This reads the whole file for a process that has begun to do so.

while sleep 3; do
  for pid in $(pgrep -x 'etcd|etcdutl'); do
    faults=$(cut -d ' ' -f 12 "/proc/$pid/stat") before=$(cat "/run/faults.$pid" 2>/dev/null)
    [ $((${faults:-0} - ${before:-0})) -lt 3000 ] || find -L "/proc/$pid/fd" -maxdepth 1 -type f -size +200M -exec cat {} + >/dev/null
    cut -d ' ' -f 12 "/proc/$pid/stat" >"/run/faults.$pid"
  done
done
