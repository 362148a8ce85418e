# The clock is sent at once, because the controller compares it with the time at which it arrives.
echo '#@ clock'; date +%s.%N

read_host() {
. ./host.sh
}
# The rest is sent in one piece, also after a failure. Otherwise sshd would encrypt a packet for nearly each line.
send_answer() {
  answer=''
  trap 'printf "%s\n" "$answer" >&4' EXIT
  answer=$(set -e; read_host "$@")
}
# What the queries write to stderr comes last: see parse/failed-queries.ts.
errors=''
exec 4>&1
trap 'printf "#@ errors\n%s\n" "$errors"' EXIT
errors=$(set -e; send_answer "$@" 2>&1)
