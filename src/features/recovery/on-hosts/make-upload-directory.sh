# Argument: a directory in the data directory. A new host has neither, and the account of etcd needs access to the directories above them.

data=${1%/*}
(umask 022; mkdir -p -- "${data%/*}/")
mkdir -p -- "$1"
