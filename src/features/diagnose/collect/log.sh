# Prints a part of the logs, the newest lines first, within limits of time and size. Arguments: the script of `logs`,
# the unit, etcd's own log file or empty, the first and last second, the most lines, then `newest` and the matches for
# the system's journal, or `sampled` and a pattern for rare lines.

reader=$1 unit=$2 file=$3 since=$4 until=$5 most=$6 part=$7; shift 7
format=short-iso-precise
journalctl --output=$format --version >/dev/null 2>&1 || format=short-iso
gently() { # seconds, command
  seconds=$1; shift
  # 141 follows when `head` has enough, and 1 when a search finds nothing.
  timeout -k 1 "$seconds" nice -n "$niceness" ionice -t -c 2 -n 7 "$@" 2>/dev/null ||
    case $? in 1 | 141) ;; *) printf '\n#unfinished\n' ;; esac
}
member_log() { # seconds, lines of a file, options of journalctl
  seconds=$1 lines=$2; shift 2
  if [ -f "$file" ]; then gently "$seconds" tail -n "$lines" -- "$file"; return; fi
  gently "$seconds" sh -c "$reader" logs "$unit" "$lines" '' --no-pager --quiet --utc --all --output=$format "$@"
}
first() { head -n "$1" | cut -b -1500; }
system_log() { gently 3 journalctl --no-pager --quiet --reverse --output=json --since="@$since" --until="@$until" "$@"; }

if [ "$part" = newest ]; then
  niceness=5
  echo '#log'
  member_log 8 "$most" --reverse --since="@$since" --until="@$until" | first "$most"
  echo '#older'
  member_log 2 0 --reverse --until="@$since" | first 1
  echo '#system'
  system_log "$@" | head -n 4000
  system_log _TRANSPORT=kernel | grep -E 'Killed process|I/O error|Link is Down|^#' | head -n 200
  exit 0
fi

niceness=19 slices=20 deadline=$(($(date +%s) + 4))
step=$(((until - since) / slices + 1)) from=$since
echo '#slices'
while [ "$from" -lt "$until" ] && [ "$(date +%s)" -lt "$deadline" ]; do
  member_log 2 0 --since="@$from" --until="@$((from + step))" | first $((most / slices))
  from=$((from + step))
done
echo '#rare'
# journalctl searches much faster than it prints, but older ones cannot search.
search=--grep=$1
[ -z "$(journalctl --quiet --lines=0 "$search" 2>&1)" ] || search=--quiet
member_log 6 0 --reverse --since="@$since" --until="@$until" "$search" | grep -aE "^#|$1" | first "$most"
