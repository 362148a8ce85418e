# Deletes the list first, because backups without a list are ignored if this is interrupted.

forget_previous() { [ ! -e "$previous/list" ] || rm -f "$previous/list"; rm -rf "$previous" "$previous.new" "$previous.next"; }
