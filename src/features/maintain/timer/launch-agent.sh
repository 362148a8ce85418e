# Does for launchd what the service's settings do for systemd. Arguments: the directory, the file with variables, the number of attempts, a
# file to create at the end or empty, then the command.

directory=$1 variables=$2 attempts=$3 ended=$4; shift 4
trap '[ -z "$ended" ] || : >"$ended"' EXIT
unset SSH_AUTH_SOCK
cd "$directory" || exit
# The values are secrets, so the shell must neither expand them nor print them in an error.
[ ! -e "$variables" ] || while IFS= read -r line || [ -n "$line" ]; do
  name=${line%%=*} value=${line#*=}
  case $name in '' | "$line" | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac
  case $value in \"*\" | \'*\') value=${value#?}; value=${value%?} ;; esac
  export "$name=$value"
done <"$variables"
# After sleep, the missed run may start before the network works. Exit code 4 needs a person.
until "$@"; do
  code=$? attempts=$((attempts - 1))
  [ "$code" != 4 ] && [ "$attempts" -gt 0 ] || exit "$code"
  sleep 180
done
