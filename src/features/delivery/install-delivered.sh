# Installs the files of a client, runs its reloadWith, and records both, so that a change of either runs it again.
# Exits with 70 if the reload fails,
# with 71 if the owner is unknown, and with 72 if it cannot reach the directory.
# Arguments: directory, client, owner, checksums of the files and of the command, seconds for the reload, its words.
directory=$1 key=$1/$2.key marker=$1/.$2.reloaded owner=$3 sum=$4 command=$5 seconds=$6
shift 6
case $owner in *[!0-9]*) id -u -- "$owner" >/dev/null || exit 71 ;; esac

# The lock of the cluster does not cover this machine, and the key of one run must not end up beside the certificate of another.
exec 7>>/run/etcd-deploy-clients.lock
flock -w "$seconds" 7 || { echo 'another run is delivering certificates to this machine' >&2; exit 1; }
(umask 022; mkdir -p -- "$directory")
# Only before the first delivery: a program may get access in other ways, and this check must never hold up a renewal.
if [ ! -e "$key" ] && command -v runuser >/dev/null; then
  case $owner in *[!0-9]*) runuser -u "$owner" -- test -x "$directory" </dev/null || exit 72 ;; esac
fi
rm -f -- "$marker"
install_files
[ $# -gt 0 ] || exit 0

# A daemon that the command starts must hold neither the lock nor the output of the connection.
output=/run/etcd-deploy-clients.log
rm -f "$output"
code=0
(umask 022; exec timeout -k 5 "$seconds" "$@") </dev/null >"$output" 2>&1 3<&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&- || code=$?
if [ "$code" -ne 0 ]; then
  tail -n 20 "$output" >&2
  if [ "$code" -eq 124 ]; then echo "did not end within $seconds s (ssh.timeouts.command)" >&2; else echo "exit status $code" >&2; fi
  exit 70
fi
(set -C; printf '%s\n' "$sum" "$command" >"$marker")
