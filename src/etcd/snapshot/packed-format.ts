import { gunzipSync, constants } from 'node:zlib'

/** An archive or a compressed file in place of a snapshot, and the command that unpacks it. */
export interface PackedFormat {
  is: string
  next: string
}

/** How many bytes of a file `packedFormat` needs. */
export const packedStartBytes = 4096

/** Returns undefined if the file is not packed in a known way. */
export function packedFormat(start: Uint8Array, path: string): PackedFormat | undefined {
  const begins = (hex: string): boolean => Buffer.from(start).toString('hex', 0, hex.length / 2) === hex
  if (begins('504b0304')) return { is: 'a zip archive', next: `unpack it first: unzip ${path}` }
  if (isTar(start)) return { is: 'a tar archive', next: `unpack it first: tar -xf ${path}` }
  if (begins('1f8b') && isTar(unzipped(start)))
    return { is: 'a tar archive, compressed with gzip', next: `unpack it first: tar -xzf ${path}` }
  const format = compressed.find(({ magic }) => begins(magic))
  return format && { is: `compressed with ${format.by}`, next: `unpack it first: ${format.command} ${path}` }
}

const compressed = [
  { magic: '1f8b', by: 'gzip', command: 'gunzip' },
  { magic: '28b52ffd', by: 'zstd', command: 'unzstd' },
  { magic: 'fd377a585a00', by: 'xz', command: 'unxz' },
  { magic: '425a68', by: 'bzip2', command: 'bunzip2' },
  { magic: '04224d18', by: 'lz4', command: 'unlz4' },
  { magic: '377abcaf271c', by: '7-Zip', command: '7z x' },
]

function isTar(start: Uint8Array): boolean {
  return Buffer.from(start.subarray(257, 262)).toString('latin1') === 'ustar'
}

/** Decompresses the beginning of a file that continues after `start`. */
function unzipped(start: Uint8Array): Uint8Array {
  try {
    return gunzipSync(start, { finishFlush: constants.Z_SYNC_FLUSH })
  } catch {
    return new Uint8Array()
  }
}
