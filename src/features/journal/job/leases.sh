# Events have no TTL, so the job asks for it. Each lease costs a call. A run asks for five seconds, and leaves the rest to later runs.

# shellcheck disable=SC2154 # save.sh and members.sh set the variables
# Writes the lines for the segment to `leases`, and the IDs that are left to `pending`, both in the directory `work`.
ask_leases() {
  touch "$work/fields" "$notes/pending-leases"
  # The random order lets the hosts ask for different leases.
  sed -n 's/^"lease"://p' "$work/fields" | sort -u | while read -r lease; do printf '%016x\n' "$lease"; done |
    grep -vxFf "$notes/pending-leases" | shuf | cat "$notes/pending-leases" - >"$work/pending"
  [ -s "$work/pending" ] && call "$from" 5 lease list || return 0
  printf '%s\n' "$answer" | grep -xFf - "$work/pending" >"$work/queue" || :
  deadline=$(($(date +%s) + 5)) asked=0
  while read -r lease && [ "$(date +%s)" -le "$deadline" ] && call "$from" 5 lease timetolive "$lease" -w json </dev/null; do
    ttl=$(number granted-ttl) asked=$((asked + 1))
    [ "${ttl:-0}" = 0 ] || echo "#lease $lease $ttl"
  done <"$work/queue" >"$work/leases"
  tail -n "+$((asked + 1))" "$work/queue" >"$work/pending"
}
