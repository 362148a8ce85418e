# If this host's member is the leader and about to stop, `$transferee` has its successors: see `successorsOf`. A failure is ignored.

# Takes the first successor, unless another is clearly nearer: a far leader slows every request. Without `ss`, no distance is known.
choose_successor() (
  set -f
  chosen='' chosen_ms=''
  for each in $transferee; do
    ms=''
    case $each in
    *=*) ms=$(timeout 2 ss -tin state established dst "${each#*=}" 2>/dev/null | sed -n '/ minrtt:/{s/.* minrtt:\([0-9]*\).*/\1/p;q;}') ;;
    esac
    if [ -z "$chosen" ] || { [ "$ms" ] && [ "${chosen_ms:-0}" -gt $((2 * ms + 5)) ]; }; then chosen=${each%%=*} chosen_ms=$ms; fi
  done
  echo "$chosen"
)

if [ "$transferee" ]; then
  echo 'state handing leadership over'
  point_to_member
  timeout -k 1 10 "$etcdctl" move-leader "$(choose_successor)" >/dev/null 2>&1 || :
fi
