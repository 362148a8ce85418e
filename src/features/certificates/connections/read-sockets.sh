# Prints the TCP sockets of the member's process as `LOCAL REMOTE STATE INODE`, as in /proc/net/tcp. Argument: the service.

pid=$(systemctl show "$1.service" -p MainPID)
pid=${pid#MainPID=}
if [ "$pid" -gt 0 ]; then
  # A file that is closed during the listing makes `ls` fail.
  # shellcheck disable=SC2012 # The names are numbers
  LC_ALL=C QUOTING_STYLE=literal ls -l "/proc/$pid/fd" 2>/dev/null | sed -n 's/.*socket:\[\([0-9]*\)\].*/inode \1/p'
  # The kernel may skip a line while other sockets close, so the tables are read twice.
  net=/proc/$pid/net
  cat "$net/tcp" "$net/tcp6" "$net/tcp" "$net/tcp6" 2>/dev/null |
    sed -n 's/^ *[0-9]*: \([^ ]* [^ ]* [^ ]*\)\(  *[^ ]*\)\{5\}  *\([1-9][0-9]*\) .*/\1 \3/p' | sort -u
fi
