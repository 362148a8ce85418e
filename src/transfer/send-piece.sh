# Prints a part of a file. The controller counts the bytes, so a failure before gzip is noticed too.

file=$1 offset=$2 length=$3 packed=$4 in_use=$5
[ -z "$in_use" ] || touch -c -- "$in_use"
piece() { dd if="$file" bs=256K iflag=skip_bytes,count_bytes skip="$offset" count="$length" status=none; }
if [ "$packed" ]; then piece | nice gzip -1; else piece; fi
