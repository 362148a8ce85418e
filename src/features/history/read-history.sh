# Prints the token of the run that holds the lock, or an empty line, and then the history. Arguments: the history, the directory of the lock.

token='' process=''
{ read -r token && read -r process; } 2>/dev/null <"$2/holder" || :
# shellcheck disable=SC3013 # dash and bash have it
[ "/proc/$process/fd/8" -ef "$2/controller.lock" ] || token=''
printf '%.12s\n' "$token"
[ ! -e "$1" ] || tail -c 2000000 -- "$1"
