# Prints `complete`, or the fastest program for checksums, the number of bytes that an interrupted upload of this file has left, and their
# checksum. Removes the uploads of other files. $3 is empty if the controller cannot compute BLAKE2b.

file=$1 size=$2 directory=${1%/*}
mkdir -p -- "$directory"
for other in "$directory"/upload-*.db "$directory"/upload-*.db.part; do
  [ "${other%.part}" = "$file" ] || rm -f -- "$other"
done
if [ -f "$file" ] && [ "$(stat -c %s -- "$file")" = "$size" ]; then echo complete; exit 0; fi
rm -f -- "$file"
: >>"$file.part"
arrived=$(stat -c %s -- "$file.part")
free=$(df -Pk "$directory" | { read -r _; read -r _ _ _ free _; echo "$free"; })
# A member may use the same disk, and needs two more files for its log.
needed=$(((size - arrived) / 1024 + 131072))
[ "${free:-$needed}" -ge "$needed" ] || { echo "$((free / 1024)) MiB free in $directory, $((needed / 1024)) MiB needed" >&2; exit 1; }
program=sha256sum; [ -z "$3" ] || ! command -v b2sum >/dev/null || program=b2sum
echo "$program $arrived $(head -c "$arrived" -- "$file.part" | "$program")"
