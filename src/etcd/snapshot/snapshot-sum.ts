import { createHash } from 'node:crypto'

export const sumBytes = 32
/** Smallest page size of bbolt. A complete snapshot consists of whole pages and the checksum. */
export const pageBytes = 512

export interface SnapshotSum {
  sizeBytes: number
  /** SHA-256 of the whole file. */
  sha256: string
  /** SHA-256 that the file has after `sha256` was appended, which turns a member's own file into a snapshot. */
  sha256WithSum: string
  /** Why the file is not a complete snapshot. */
  broken?: string
}

/**
 * Verifies the SHA-256 at the end of a snapshot. etcd's own `snapshot status` ignores it, and so misses changed bytes.
 * `sizes` are those of the file while it grows. `fill` reads into a buffer.
 */
export function snapshotSum(
  fill: (buffer: Uint8Array, position: number) => void,
  sizes: Iterable<number>,
): SnapshotSum {
  const hash = createHash('sha256')
  const buffer = Buffer.allocUnsafe(1024 * 1024)
  let offset = 0
  let sizeBytes = 0
  for (sizeBytes of sizes)
    // The last bytes may be the checksum.
    while (offset < sizeBytes - sumBytes) {
      const chunk = buffer.subarray(0, sizeBytes - sumBytes - offset)
      fill(chunk, offset)
      hash.update(chunk)
      offset += chunk.length
    }
  const tail = buffer.subarray(0, sizeBytes - offset)
  fill(tail, offset)
  const matches = hash.copy().digest().equals(tail)
  const fileDigest = hash.update(tail).copy().digest()
  const sum = { sizeBytes, sha256: fileDigest.toString('hex'), sha256WithSum: hash.update(fileDigest).digest('hex') }
  if (sizeBytes <= sumBytes || sizeBytes % pageBytes !== sumBytes)
    return { ...sum, broken: `its size, ${sizeBytes} bytes, is not that of a complete snapshot` }
  return matches ? sum : { ...sum, broken: 'its content does not match the SHA-256 at its end' }
}
