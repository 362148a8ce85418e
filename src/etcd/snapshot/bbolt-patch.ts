import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readNewestMeta } from './bbolt-meta.ts'
import { DatabaseWriter } from './bbolt-writer.ts'
import { BboltDatabase } from './bbolt.ts'
import { joinPieces, type OnRecord } from './changes.ts'

/**
 * A change of a bbolt database, as the bytes that one transaction would write. Its size does not depend on that of the
 * database, which can therefore stay on its host.
 */
export interface DatabasePatch {
  /** The new pages, which replace all bytes from `tailAt` on. */
  tail: Buffer
  tailAt: number
  /** The two meta pages, which must be written last. */
  head: Buffer
  /** `head` and then `tail`, which share its memory. */
  bytes: Buffer
}

/** In the order of their keys. They are read only once, so a generator can make them one by one. */
export type Records = Iterable<readonly [key: Buffer, value: Buffer]>

/**
 * Replaces the records of the existing buckets in `buckets`, and adds the records in `appended` after the last one of
 * their buckets. All other pages stay. Throws `BrokenDatabase`.
 */
export function replaceBuckets(
  read: ReadBytes,
  sizeBytes: number,
  buckets: Record<string, Records>,
  appended: Partial<Record<string, Records>> = {},
): DatabasePatch {
  const meta = readNewestMeta(read, sizeBytes)
  const tailAt = meta.pages * meta.pageSize
  const headBytes = 2 * meta.pageSize
  // This grows in place. Joining the pages at the end would take twice the memory.
  const memory = new ArrayBuffer(headBytes, { maxByteLength: maxPatchBytes })
  const put = (page: Buffer, position: number): void => {
    const offset = position < tailAt ? position : headBytes + position - tailAt
    memory.resize(Math.max(memory.byteLength, offset + page.length))
    new Uint8Array(memory).set(page, offset)
  }
  const writer = new DatabaseWriter(put, meta, meta)
  const database = new BboltDatabase(read, meta)
  const replaced = new Map(Object.entries(buckets))
  const added = new Map(Object.entries(appended))
  database.each(database.root(), ({ key, sizeBytes: size, value, bucket }) => {
    if (size > meta.pageSize) throw new BrokenDatabase('one of its buckets is damaged')
    const name = key.toString('latin1')
    const records = replaced.get(name) ?? added.get(name)
    if (records === undefined) return writer.keep(key, joinPieces(size, value))
    // To append, only the path from the bucket's root to its last leaf, its right edge, must be written again.
    const edge = added.has(name) ? database.rightEdge(bucket()) : undefined
    const fill = (add: OnRecord): void => {
      // A bucket without branches is small, and is written again.
      if (edge?.branches.length === 0)
        database.each(edge.leaf, (old) => add(old.key, joinPieces(old.sizeBytes, old.value)))
      for (const each of records) add(...each)
    }
    writer.bucket(name, fill, edge?.branches)
  })
  writer.finish()
  return patchOf(Buffer.from(memory, 0, memory.byteLength), headBytes, tailAt)
}

const maxPatchBytes = 2 ** 32

function patchOf(bytes: Buffer, headBytes: number, tailAt: number): DatabasePatch {
  return { bytes, head: bytes.subarray(0, headBytes), tail: bytes.subarray(headBytes), tailAt }
}

/** Calls `patch` with the database as `earlier` leaves it, and returns both patches as one. */
export function combinePatches(
  earlier: DatabasePatch | undefined,
  { read, sizeBytes }: { read: ReadBytes; sizeBytes: number },
  patch: (read: ReadBytes, sizeBytes: number) => DatabasePatch | undefined,
): DatabasePatch | undefined {
  if (earlier === undefined) return patch(read, sizeBytes)
  const { head, tail, tailAt } = earlier
  // No read crosses the border between old and new pages.
  const patched: ReadBytes = (position, length) => {
    if (position >= tailAt) return tail.subarray(position - tailAt, position - tailAt + length)
    return position < head.length ? head.subarray(position, position + length) : read(position, length)
  }
  const later = patch(patched, tailAt + tail.length)
  return later === undefined ? earlier : patchOf(Buffer.concat([later.head, tail, later.tail]), head.length, tailAt)
}
