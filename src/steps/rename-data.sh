# Arguments: data directory, WAL directory or empty.

data=$1 wal=$2 date=$(date -u +%Y-%m-%dT%H%M%SZ)
for folder in "$data" $wal; do
  # The directory may be missing, because purging the etcd package of the distribution deletes it.
  [ ! -e "$folder/member" ] || move_file "$folder/member" "$folder/member.$date"
done
