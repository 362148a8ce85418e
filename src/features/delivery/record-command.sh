# Adds the checksum of reloadWith to a marker of a release that recorded only the files. Fails if its program does not exist.
# Arguments: directory, client, both checksums, the program.
command -v "$5" >/dev/null || { echo "$5: not found" >&2; exit 70; }
marker=$1/.$2.reloaded
exec 7>>/run/etcd-deploy-clients.lock
flock -n 7 || exit 0
[ "$(cat -- "$marker")" = "$3" ] || exit 0
rm -f -- "$marker"
(set -C; printf '%s\n' "$3" "$4" >"$marker")
