# Runs ssh until it ends or stdin is closed, then prints its log. Arguments: the private directory, the log file, the command.

folder=$1 log=$2
shift 2
exec 3<&0 </dev/null
"$@" 3<&- &
ssh=$!
( read -r _ <&3; kill "$ssh"; sleep 3; kill -s KILL "$ssh" ) >/dev/null 2>&1 &
watcher=$!
exec 3<&-
# The sh of macOS reports each job that a signal has ended, and that would read like a message of ssh.
{
  wait "$ssh"
  kill "$watcher"
  wait "$watcher"
} 2>/dev/null
cat "$log" 2>/dev/null
rm -rf -- "$folder"
