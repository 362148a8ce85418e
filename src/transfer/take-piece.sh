# Writes a piece of an upload, and computes its checksum meanwhile. It arrives in frames: a line with a length, then that many bytes. The
# length 0 and the checksum follow. Each piece is written at its own offset, so a script of a lost connection can do no harm.

file=$1 offset=$2 length=$3 size=$4 packed=$5 program=$6 part=$1.part
frames() {
  while read -r bytes && [ "$bytes" != 0 ]; do dd bs=256K iflag=count_bytes,fullblock count="$bytes" status=none || return 1; done <&3
}
piece() { if [ "$packed" ]; then frames | gzip -dc; else frames; fi; }
store() { dd of="$part" bs=256K conv=notrunc,nocreat iflag=fullblock oflag=seek_bytes seek="$offset" status=none; }
sum=$({ piece | tee /dev/fd/4 | store || echo failed; } 4>&1 | "$program")
[ "$(stat -c %s -- "$part")" -ge $((offset + length)) ] || { echo "$part could not be written" >&2; exit 1; }
read -r expected <&3
[ "${sum%% *}" = "$expected" ] || { echo "$part: a piece arrived with checksum ${sum%% *}, expected $expected" >&2; exit 1; }
[ $((offset + length)) = "$size" ] || exit 0
truncate -s "$size" -- "$part"
move_file "$part" "$file"
