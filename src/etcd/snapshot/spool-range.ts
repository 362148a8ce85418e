import { keyValueOf } from '../kv/messages.ts'
import { isInSet, type KeyRange } from '../kv/model.ts'
import { BrokenMessage, ProtobufMessage } from '../kv/protobuf.ts'
import { KeySpool, type SpoolIndex } from '../kv/spool.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { BboltDatabase } from './bbolt.ts'
import { bucketsOf, keyOfRevision, mainRevision } from './snapshot-contents.ts'

/** Tells a worker thread which keys to copy out of a snapshot, and where to. */
export interface RangeJobInput {
  /** Between threads, a buffer becomes a plain array of bytes. */
  range: { key: Uint8Array; end?: Uint8Array | undefined }
  /** Copies only those keys of the range that match. */
  pattern?: RegExp | undefined
  /** The keys whose earlier values are copied too. */
  traced?: RangeJobInput['range'] | undefined
  revision: number
  /** The descriptor of an empty file, which gets the values. */
  spool: number
}

/**
 * Copies the values that a range of keys had at a revision from a snapshot to a file, and returns the index of that
 * file. The caller must check that this revision is not compacted.
 */
export function spoolRange(read: ReadBytes, sizeBytes: number, order: RangeJobInput | undefined): SpoolIndex {
  if (order === undefined) throw new TypeError('no range is given')
  const range = rangeOf(order.range)
  const spool = new KeySpool(order.spool, order.traced && rangeOf(order.traced))
  const database = new BboltDatabase(read, readMeta(read, sizeBytes))
  for (const { bucket } of bucketsOf(database).filter(({ name }) => name === 'key'))
    database.each(bucket, (element) => {
      if (element.sizeBytes === 0 || mainRevision(element.key) > order.revision) return
      const pieces: Buffer[] = []
      // The first piece of a record has its key, and so decides for all pieces.
      let isWanted: boolean | undefined
      element.value((piece) => {
        if ((isWanted ??= isInSet({ range, pattern: order.pattern }, keyOfRevision(piece))))
          pieces.push(Buffer.from(piece))
      })
      if (isWanted !== true) return
      const stored = decoded(Buffer.concat(pieces))
      // etcd appends a `t` to the 17 bytes of a revision if the change is a deletion.
      const isDeletion = element.key.length === 18
      if (isDeletion) spool.delete(stored.key)
      else spool.put(stored)
    })
  return spool.index
}

function rangeOf({ key, end }: RangeJobInput['range']): KeyRange {
  return { key: Buffer.from(key), end: end && Buffer.from(end) }
}

function decoded(record: Buffer): ReturnType<typeof keyValueOf> {
  try {
    return keyValueOf(new ProtobufMessage(record))
  } catch (error) {
    throw error instanceof BrokenMessage ? new BrokenDatabase('it has a value that etcd never writes') : error
  }
}
