# Removes the state in the file $1, and its directories if they are empty then.

rm -f -- "$1" "$1".unread-*
folder=${1%/*}
rmdir "$folder" "${folder%/*}" 2>/dev/null || :
