# Prints lines `NAME TIME UNIT` for each peer that answers. Arguments: name, peer address and peer port of each other node.

command -v bash >/dev/null || { echo 'bash is not installed' >&2; exit 1; }
measure() {
  # Otherwise the time would include the DNS query.
  address=$2
  case $2 in *:*) ;; *[A-Za-z]*) address=$(timeout 5 getent ahosts "$2") || return 0; address=${address%%[[:space:]]*} ;; esac
  case $address in *:*) target="[$address]:$3" ;; *) target=$address:$3 ;; esac
  # The kernel has measured the connections of a running member. A new one would cause a warning in the log of its peer.
  known=$(ss -tin state established dst "$target" 2>/dev/null | sed -n "s/.* minrtt:\([0-9.]*\).*/$1 \1 ms/p")
  if [ "$known" ]; then echo "$known"; return 0; fi
  # A refused connection takes one round trip too, so nothing needs to listen. Other errors come from a firewall or router.
  # shellcheck disable=SC2016 # bash expands them
  output=$(timeout 10 bash -c 'TIMEFORMAT=%3R; for _ in 1 2 3 4 5 6 7; do time true <>"/dev/tcp/$0/$1"; done' "$address" "$3" 2>&1) || :
  if printf '%s\n' "$output" | grep -qvE '^[0-9.]+$|Connection refused'; then return 0; fi
  printf '%s\n' "$output" | sed -n "s/^[0-9.]*$/$1 & s/p"
}
while [ $# -ge 3 ]; do measure "$1" "$2" "$3" & shift 3; done
wait
