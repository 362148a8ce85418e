# Argument: the previous etcd.

[ -x "$1" ] || { echo missing; exit; }
timeout 10 "$1" --version
