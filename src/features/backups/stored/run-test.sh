# Installs the test in a directory of its own, and runs it. Arguments: that directory, the file to test, the KiB that the upload and its test need,
# the directory of the backups without its first slash or nothing, the unit of the backups without its ending.

# shellcheck disable=SC2086 # $limits is a command
. ../job/space.sh
. ../../../observe/disk/report-readers.sh
. ../../../observe/disk/unless-hanging.sh
rm -rf -- "$1"; mkdir -m 700 -- "$1"
trap 'end_report; rm -rf -- "$1"' EXIT
trap 'exit 1' HUP INT TERM
# The upload must not fill a disk that the member uses.
available=$(free_in "$1")
[ "$available" -ge "$3" ] || { echo "cannot test: $((available / 1024)) MiB free for $1, $(($3 / 1024)) MiB needed" >&2; exit 1; }
install_files
# With systemd's limits where it has them: the member needs the memory more than this test.
limits=''
if systemd-run --quiet --scope -p MemoryMax=50% true 2>/dev/null; then limits='systemd-run --quiet --scope -p MemoryMax=50%'; fi
# The test takes turns with the jobs in the backup directory. If that directory or a job hangs, it does without.
await_turn() { [ ! -d "$1" ] || flock -w 60 "$1" true || :; }
if [ "$4" ] && ! unless_hanging 5 "/$4" "$5.service $5-test.service" await_turn "/$4" 2>/dev/null; then echo "directory=''" >>"$1/settings"; fi
report_readers "$(stat -Lc %s -- "$2" 2>/dev/null || echo 0)" "${2%/*}/"
unless_hanging 60 "${2%/*}" '' $limits sh "$1/test.sh" "$1/settings" "$2"
