# Records size and modification time beside each verified checksum, so that the next run need not hash 60 MB. Arguments: the file, the
# current directory of the binaries, the first line of the file, the version, then the checksum and final path of each binary.

write_sums() {
  sums=$1 folder=$2 header=$3 version=$4; shift 4
  {
    echo "$header"
    echo "# etcd $version"
    while [ $# -ge 2 ]; do echo "$1 $(stat -c '%s %Y' "$folder/${2##*/}") $2"; shift 2; done
  } >"$sums.new"
  chmod 644 "$sums.new"; move_file "$sums.new" "$sums"
}
