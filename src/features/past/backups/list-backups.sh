# Prints the state of the disk and of the two units, then the description of each backup. Arguments: the directory of the backups, those of the
# data and of the log, the name of the service.

# shellcheck disable=SC2034 # space.sh uses them
directory=$1 data=$2 wal=$3 service=$4
. ../../../observe/disk/existing-part.sh
. ../../backups/job/space.sh

disk=$(existing_part "$directory") data_size=$(database_size)
[ -e "$data" ] || data=$(existing_part "$data")
df -Pk "$disk" | { read -r _; read -r _ total _ free _; printf '%s\n' "free=$free" "total=$total"; } || :
printf '%s\n' "database=$data_size" "reserve=$(reserve_in "$disk" "$data_size")"
if [ ! -d "$directory" ]; then echo directory=missing; elif [ ! -w "$directory" ]; then echo directory=read-only; fi
if shares_disk "$disk"; then echo shared=yes; fi
for journal in "$directory"/*/journal; do
  [ ! -d "$journal" ] || journal_size=$((${journal_size:-0} + $(du -sk "$journal" 2>/dev/null | cut -f 1) + 0))
done
[ -z "${journal_size:-}" ] || echo "journal=$journal_size"
# shellcheck disable=SC2046 # One state a word
set -- $(systemctl is-failed "$service-backup.timer" "$service-backup-test.timer" "$service-backup.service" "$service-backup-test.service" 2>/dev/null || :) '' '' '' ''
for unit in backup backup-test; do
  case $1 in inactive | failed) echo "$unit-timer=stopped" ;; esac
  shift
done
for unit in backup backup-test; do
  state=$1; shift
  [ "$state" = failed ] || continue
  cause=$(journalctl -u "$service-$unit.service" -n 8 --no-pager -o cat | sed -n 's/^\(backup failed\|test failed\|cannot test\): //p' | tail -n 1)
  echo "$unit=${cause:-see its journal}"
done

. ../../backups/info/need-readable.sh
# One process prints all descriptions of a cluster ID, each below its path.
describe_all() ( # directory of one cluster
  paths=$(for info in "$1"/*.info; do [ ! -e "${info%.info}.db" ] || printf '%s\n' "$info"; done)
  IFS='
'
  set -f
  # shellcheck disable=SC2086 # One path a line
  [ -z "$paths" ] || tail -v -n +1 -- $paths
)
for folder in "$directory"/*/; do
  if all=$(describe_all "${folder%/}" 2>/dev/null); then printf '\n%s\n' "$all"; continue; fi
  # The job may only have removed one of them meanwhile.
  for info in "$folder"*.info; do
    [ ! -e "${info%.info}.db" ] || { echo; tail -v -n +1 -- "$info"; } || [ ! -e "$info" ]
  done
done
