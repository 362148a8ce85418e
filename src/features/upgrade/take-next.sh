# Installs the staged binaries. Arguments: the directory where they are, the final path of their checksums. After an interruption, the next
# call installs the rest.

next=$1 next_sums=$2 bin=${1%/*}; shift 2
take_next() {
  [ -e "$next/sums" ] || return 0
  for name in etcdutl etcdctl etcd; do
    [ -e "$next/$name" ] || continue
    ed_label "$next/$name" "$bin/$name"
    move_file "$next/$name" "$bin/$name"
  done
  move_file "$next/sums" "$next_sums"
  rm -rf -- "$next"
}
