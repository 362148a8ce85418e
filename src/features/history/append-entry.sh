# Writes a line of the history without the lock of the cluster, and sends it to the system log. It may run through sudo, so it includes the
# functions that it needs. Arguments: the file, or '' for the system log alone; the line; the lines after which the file is rotated, or 0.
set -eu
umask 077
. ../../host/shell/log-line.sh
. ../../host/shell/sync-files.sh

if [ -n "$1" ]; then mkdir -p -- "${1%/*}" && printf '%s\n' "$2" >>"$1" || :; fi
to_system_log "$2"
[ -f "$1" ] || exit 0
sync_files "$1" "${1%/*}"
[ "$3" -gt 0 ] || exit 0

# Other runs append meanwhile, so the file keeps its content under a second name instead of being shortened.
exec 7<"${1%/*}"
flock -n 7 && [ -n "$(sed -n "$3p" "$1")" ] || exit 0
ln -f -- "$1" "$1.1"
rm -- "$1"
