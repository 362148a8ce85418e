# Begins to bring a database into the cache, and does not wait for the disk, which may be slow or hang. Argument: the database.

. ../../../observe/disk/read-ahead.sh

(exec </dev/null >/dev/null 2>&1 3<&- 8<&- 9<&-; read_ahead "$1") &
