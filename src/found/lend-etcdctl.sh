# Argument: the directory for etcdctl, which the host deletes after 15 minutes.

[ ! -x "$1/etcdctl" ] || exit 0
# shellcheck disable=SC2174 # Its parent exists.
mkdir -p -m 700 "$1"
systemd-run --quiet --on-active=900 rm -rf -- "$1" >/dev/null 2>&1 || :
install_files
