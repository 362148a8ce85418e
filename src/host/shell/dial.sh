# Connects stdin and stdout to a TCP port, as the SSH user. Arguments: address, port, and the line to print as soon as it is connected.
# Of the programs that hosts usually have, only bash can open a connection.

command -v bash >/dev/null || { echo 'sshd forwards no connections (AllowTcpForwarding), and the host has no bash' >&2; exit 1; }
# The first cat is the only process that keeps stdout, so the controller notices when the other side closes.
# shellcheck disable=SC2016 # For bash
exec bash --norc -c 'exec 3<>"/dev/tcp/$1/$2" || exit 1; echo "$3"; cat <&3 & exec >&3; cat; kill %1 2>/dev/null' bash "$@"
