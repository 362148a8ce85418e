# Writes the drop-in of a hold. Arguments: its path and its text. The script that stops the member may follow: the hold comes first, or a
# client with Wants= could start the member again in between.

(umask 022 && mkdir -p "${1%/*}" && printf '%s' "$2" >"$1.new")
move_file "$1.new" "$1"
save_changes
systemctl daemon-reload
shift 2
# shellcheck disable=SC2034 # For stop-member.sh
is_held=yes
