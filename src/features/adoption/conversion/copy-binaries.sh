# Copies the programs of a running etcd into the directory of the inventory. Arguments: the process, its etcdctl, the directory, the file
# of checksums, its first line.

# Other users than root need access to these directories.
(umask 022; mkdir -p "$3")
# This file shows that the programs are ours, so that a downloaded release may replace them later.
[ -e "$3/etcd" ] || [ -e "$3/etcdctl" ] || [ -e "$3/etcdutl" ] || (umask 022; echo "$5" >"$4")
copy() { [ -e "$3/$2" ] || { cp -L -- "$1" "$3/$2.new" && chmod 755 "$3/$2.new" && move_file "$3/$2.new" "$3/$2"; }; }
copy "/proc/$1/exe" etcd "$3"
copy "$2" etcdctl "$3"
[ ! -x "${2%/*}/etcdutl" ] || copy "${2%/*}/etcdutl" etcdutl "$3"
