# Prints the end of the member's WAL, which is secret. Arguments: those of find-process.sh, and the most bytes.
# shellcheck disable=SC2154 # find-process.sh sets pid

. ./find-process.sh
most=$1
# etcd allocates each file in advance, so only its descriptor tells how far it has written. The descriptors also lead
# into a container.
# shellcheck disable=SC2012,SC2046 # Only numbers are left
set -- $(ls -ln "/proc/$pid/fd" 2>/dev/null | sed -n 's,.* \([0-9]*\) -> .*/\([0-9a-f-]*\)\.wal$,\2 \1,p' | sort -r | cut -d ' ' -f 2)
[ $# -gt 0 ] || { echo 'the member has no open WAL' >&2; exit 1; }
read -r _ end <"/proc/$pid/fdinfo/$1"
# Records begin at multiples of 8.
end=$((end / 8 * 8))
if [ "$end" -lt "$most" ]; then
  [ $# -lt 2 ] || tail -c $((most - end)) "/proc/$pid/fd/$2" || :
  most=$end
fi
tail -c +$((end - most + 1)) "/proc/$pid/fd/$1" 2>/dev/null | head -c "$most"
