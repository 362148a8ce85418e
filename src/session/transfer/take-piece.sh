# Writes a piece of an upload. It arrives in frames: a line with a length, then that many bytes. The last piece has the SHA-256 of the whole
# file, which is computed while it arrives. Each piece is written at its own offset, so a script of a lost connection can do no harm.

file=$1 offset=$2 length=$3 packed=$4 sha256=$5 part=$1.part
frames() {
  while read -r bytes && [ "$bytes" != 0 ]; do dd bs=256K iflag=count_bytes,fullblock count="$bytes" status=none || return 1; done <&3
}
piece() { if [ "$packed" ]; then frames | gzip -dc; else frames; fi; }
store() { dd of="$part" bs=256K conv=notrunc,nocreat iflag=fullblock oflag=seek_bytes seek="$offset" status=none; }
if [ -z "$sha256" ]; then piece | store; else sum=$({ head -c "$offset" "$part"; piece | tee /dev/fd/4 | store; } 4>&1 | sha256sum); fi
[ "$(stat -c %s -- "$part")" -ge $((offset + length)) ] || { echo "$part could not be written" >&2; exit 1; }
[ "$sha256" ] || exit 0
[ "${sum%% *}" = "$sha256" ] || { rm -f -- "$part"; echo "$file: arrived with checksum ${sum%% *}, expected $sha256" >&2; exit 1; }
sync -- "$part"
mv -f -- "$part" "$file"
