# Prints the last lines of a member's log, the newest first. If it cannot be read, one line is `log-unread`.

member_log() { # service, its log file or nothing, seconds to look back, format of journalctl
  if [ -z "$2" ]; then
    # Without --all, journalctl turns the tabs of etcd's format `console` into spaces.
    { journalctl -u "$1" --since="-$3s" --reverse --all --quiet --no-pager -o "$4" || echo log-unread; } | head -n 5000
  else
    minutes=$(for ago in $(seq 0 60 "$3") "$3"; do
      date -d "$ago seconds ago" +%Y-%m-%dT%H:%M
      date -u -d "$ago seconds ago" '+%Y-%m-%dT%H:%M:[.0-9]*Z'
    done)
    { tail -n 5000 -- "$2" || echo log-unread; } | tac | grep -a -e "$minutes" -e '^log-unread$'
  fi
}
