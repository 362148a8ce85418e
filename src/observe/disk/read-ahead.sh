# etcd and its tools map a database, and tell Linux to read no page before it is needed. From a disk, that is ten times slower than to read
# the file in sequence first. What exceeds half of the available memory is left out, as it could push the beginning out of the cache again.

read_ahead() { # file; never fails, because the program that follows reports what is wrong with it
  _available=$(sed -n 's/^MemAvailable: *\([0-9]*\) kB$/\1/p' /proc/meminfo 2>/dev/null) || :
  dd if="$1" of=/dev/null bs=1M count=$((${_available:-0} / 2048)) 2>/dev/null || :
}
