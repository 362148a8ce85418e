# Arguments: a directory in the data directory, and the size of the file to upload. A new host has neither directory, and the account of
# etcd needs access to those above them.

data=${1%/*}
(umask 022; mkdir -p -- "${data%/*}/")
mkdir -p -- "$1"
# An interrupted run may have added a checksum to its upload.
for file in "$1"/upload-*.db; do
  if [ -f "$file" ] && [ "$(stat -c %s -- "$file")" = $(($2 + 32)) ]; then truncate -s "$2" -- "$file"; fi
done
