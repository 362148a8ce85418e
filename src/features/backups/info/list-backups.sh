# Prints the state of the disk and of the two units, then the description of each backup. Arguments: the directory of the backups, those of the
# data and of the log, the name of the service.

# shellcheck disable=SC2034 # space.sh uses them
directory=$1 data=$2 wal=$3 service=$4
. ../../../observe/disk/existing-part.sh
. ../job/space.sh

disk=$(existing_part "$directory") data_size=$(database_size)
[ -e "$data" ] || data=$(existing_part "$data")
printf '%s\n' "free=$(free_in "$disk")" "database=$data_size" "reserve=$(reserve_in "$disk" "$data_size")"
if shares_disk "$disk"; then echo shared=yes; fi
for journal in "$directory"/*/journal; do
  [ ! -d "$journal" ] || journal_size=$((${journal_size:-0} + $(du -sk "$journal" 2>/dev/null | cut -f 1) + 0))
done
[ -z "${journal_size:-}" ] || echo "journal=$journal_size"
for unit in backup backup-test; do
  [ "$(systemctl show "$service-$unit.service" -p ActiveState)" = ActiveState=failed ] || continue
  cause=$(journalctl -u "$service-$unit.service" -n 8 --no-pager -o cat | sed -n 's/^\(backup failed\|test failed\|cannot test\): //p' | tail -n 1)
  echo "$unit=${cause:-see its journal}"
done

# The directory is only missing if its file system is mounted, and its nearest parent can be read and has no such entry.
# shellcheck disable=SC2013 # fstab escapes spaces
for mount in $(sed -n 's/^[[:space:]]*[^#[:space:]][^[:space:]]*[[:space:]]\{1,\}\(\/[^[:space:]]*[^/[:space:]]\).*/\1/p' /etc/fstab 2>/dev/null); do
  case $directory/ in "$mount"/*) mountpoint -q "$mount" || { echo "$mount is in /etc/fstab, but not mounted" >&2; exit 1; } ;; esac
done
if [ "$disk" != "$directory" ]; then
  entries=$(ls -A -- "$disk/") below=${directory#"${disk%/}"/}
  printf '%s\n' "$entries" | grep -qxF -- "${below%%/*}" || exit 0
fi
# A pattern would find nothing in a directory that cannot be read.
ls -R -- "$directory/" >/dev/null
for info in "$directory"/*/*.info; do
  [ -e "${info%.info}.db" ] || continue
  printf '\ninfo=%s\n' "$info"
  # The job may have removed it meanwhile.
  cat "$info" || [ ! -e "$info" ]
done
