# Removes the drop-in of a hold, and starts nothing. Argument: its path.

rm -f -- "$1" "$1.new"
rmdir "${1%/*}" 2>/dev/null || :
systemctl daemon-reload
