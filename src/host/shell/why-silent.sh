# Looks for the reason why a script that only reads has not finished. Prints `systemd` if that does not answer, and `disk NAME` for each
# program that waits for a disk.

code=0
timeout 5 systemctl show -p Version >/dev/null 2>&1 || code=$?
[ "$code" != 124 ] || echo systemd
# shellcheck disable=SC2013 # These paths have no spaces
for status in $(grep -ls '^State:.D' /proc/[0-9]*/status); do
  # The process may have ended.
  if read -r name <"${status%/status}/comm"; then echo "disk $name"; fi
done
