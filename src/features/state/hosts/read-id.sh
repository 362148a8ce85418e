# Prints the ID of the state in the file $1, or nothing. It runs before other probes, so it never fails.

if [ -f "$1" ]; then sha256sum <"$1" || echo unreadable; fi
