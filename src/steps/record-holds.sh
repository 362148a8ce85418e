# Arguments: the path of the file with the holds of the other members, and its line.

(umask 022 && printf '%s\n' "$2" >"$1.new")
move_file "$1.new" "$1"
