import { createHash } from 'node:crypto'

const sumBytes = 32
/** Smallest page size of bbolt. A complete snapshot consists of whole pages and the checksum. */
const pageBytes = 512

/** The SHA-256 of a valid snapshot, or why it is invalid. */
export type SnapshotSum = { sha256: string } | { broken: string }

export interface SnapshotSummer {
  add(chunk: Uint8Array): void
  sizeBytes(): number
  end(): SnapshotSum
}

/** Verifies the SHA-256 at the end of a snapshot. etcd's own `snapshot status` ignores it, and so misses changed bytes. */
export function snapshotSummer(): SnapshotSummer {
  const data = createHash('sha256')
  const whole = createHash('sha256')
  let size = 0
  // The last bytes read so far may be the checksum.
  let tail: Buffer = Buffer.alloc(0)
  return {
    add(chunk) {
      whole.update(chunk)
      size += chunk.length
      const joined = Buffer.concat([tail, chunk])
      const clear = Math.max(0, joined.length - sumBytes)
      data.update(joined.subarray(0, clear))
      tail = Buffer.from(joined.subarray(clear))
    },
    sizeBytes: () => size,
    end() {
      if (size <= sumBytes || size % pageBytes !== sumBytes)
        return { broken: `its size, ${size} bytes, is not that of a complete snapshot` }
      if (!data.digest().equals(tail)) return { broken: 'its content does not match the SHA-256 at its end' }
      return { sha256: whole.digest('hex') }
    },
  }
}
