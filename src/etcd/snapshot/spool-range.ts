import { keyValueOf } from '../kv/messages.ts'
import { isInSet, type KeySet } from '../kv/model.ts'
import { BrokenMessage, ProtobufMessage } from '../kv/protobuf.ts'
import type { KeySpool } from '../kv/spool.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { BboltDatabase } from './bbolt.ts'
import { bucketsOf, keyOfRevision, mainRevision } from './snapshot-contents.ts'

/** Tells a worker thread which keys to copy out of a snapshot. */
export interface RangeJobInput {
  /** Between threads, a buffer becomes a plain array of bytes. */
  range: { key: Uint8Array; end?: Uint8Array | undefined }
  /** Copies only those keys of the range that match. */
  pattern?: RegExp | undefined
  revision: number
}

/** Changes of keys in their order, as etcd has stored them. One array has them all, as it passes between threads. */
export interface StoredChanges {
  bytes: Uint8Array
  /** Where the record of each change ends in `bytes`. */
  ends: number[]
  areDeletions: boolean[]
}

/**
 * Reads the changes of a range of keys up to a revision from a snapshot, for `spoolChanges`. The caller must check that
 * this revision is not compacted. `send` must not keep the bytes.
 */
export function readChangesInRange(
  read: ReadBytes,
  sizeBytes: number,
  { range: { key, end }, pattern, revision }: RangeJobInput,
  send: (changes: StoredChanges) => void,
): void {
  const wanted: KeySet = { range: { key: Buffer.from(key), end: end && Buffer.from(end) }, pattern }
  let batch: StoredChanges = { bytes: new Uint8Array(batchBytes), ends: [], areDeletions: [] }
  let filled = 0
  const makeRoom = (recordBytes: number): void => {
    if (filled + recordBytes <= batch.bytes.length) return
    send(batch)
    const length = Math.max(batchBytes, recordBytes)
    batch = { bytes: length === batch.bytes.length ? batch.bytes : new Uint8Array(length), ends: [], areDeletions: [] }
    filled = 0
  }
  const database = new BboltDatabase(read, readMeta(read, sizeBytes))
  for (const { bucket } of bucketsOf(database).filter(({ name }) => name === 'key'))
    database.each(bucket, (element) => {
      if (element.sizeBytes === 0 || mainRevision(element.key) > revision) return
      // The first piece of a record has its key, and so decides for all pieces.
      let isWanted: boolean | undefined
      element.value((piece) => {
        if (isWanted === undefined && (isWanted = isInSet(wanted, keyOfRevision(piece)))) makeRoom(element.sizeBytes)
        if (!isWanted) return
        batch.bytes.set(piece, filled)
        filled += piece.length
      })
      if (isWanted !== true) return
      batch.ends.push(filled)
      // etcd appends a `t` to the 17 bytes of a revision if the change is a deletion.
      batch.areDeletions.push(element.key.length === 18)
    })
  send(batch)
}

export function spoolChanges(spool: KeySpool, { bytes, ends, areDeletions }: StoredChanges): void {
  const records = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  for (const [index, end] of ends.entries()) {
    const stored = decoded(records.subarray(ends[index - 1] ?? 0, end))
    if (areDeletions[index] === true) spool.delete(stored.key)
    else spool.put(stored)
  }
}

const batchBytes = 256 * 1024

function decoded(record: Buffer): ReturnType<typeof keyValueOf> {
  try {
    return keyValueOf(new ProtobufMessage(record))
  } catch (error) {
    throw error instanceof BrokenMessage ? new BrokenDatabase('it has a value that etcd never writes') : error
  }
}
