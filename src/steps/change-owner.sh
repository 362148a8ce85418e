# Arguments: user:group, then the paths.

account=$1; shift
for path do [ ! -e "$path" ] || chown -R -- "$account" "$path"; done
