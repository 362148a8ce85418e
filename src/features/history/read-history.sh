# Prints the token of the run that holds the lock, or an empty line, and then the history. Arguments: the directory of the lock, the files.

token='' process=''
{ read -r token && read -r process; } 2>/dev/null <"$1/holder" || :
# shellcheck disable=SC3013 # dash and bash have it
[ "/proc/$process/fd/8" -ef "$1/controller.lock" ] || token=''
printf '%.12s\n' "$token"
shift
for file; do [ ! -e "$file" ] || tail -c 2000000 -- "$file"; done
