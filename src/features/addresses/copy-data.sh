# Stops the member and copies its data. Arguments: service, name of the copy, data directory, WAL directory or empty.

unit=$1.service name=$2 data=$3 wal=$4
. ../../steps/scripts/stop-unit.sh
stop_unit
systemctl reset-failed "$unit" 2>/dev/null || :
copy() {
  [ -d "$1/member" ] && [ ! -e "$1/$name" ] || return 0
  rm -rf -- "$1/$name.partial"
  cp -a -- "$1/member" "$1/$name.partial"
  move_file "$1/$name.partial" "$1/$name"
}
[ -z "$wal" ] || copy "$wal"
copy "$data"
