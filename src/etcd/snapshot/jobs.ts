import { crc32 } from 'node:zlib'

import type { ReadBytes } from './bbolt-bytes.ts'
import { continueSnapshot, leasedKeys, leaseTtls, presentKeysHash, type Continuation } from './continued.ts'
import { bytesOf, fill, readingAhead } from './file-bytes.ts'
import { sizesOf } from './growth.ts'
import { liveKeys } from './live-keys.ts'
import { storedLocks } from './locks.ts'
import { snapshotContents, type StoredRevision } from './snapshot-contents.ts'
import { keysHash } from './snapshot-hash.ts'
import { snapshotSum } from './snapshot-sum.ts'
import { readChangesInRange, type RangeJobInput, type StoredChanges } from './spool-range.ts'

/**
 * The input of a job, which is a function in `jobs` that reads a whole etcd snapshot in a worker thread. Each optional
 * field is for one of these jobs.
 */
export interface JobInput {
  /** The open snapshot. All threads of a process share their file descriptors. */
  descriptor: number
  sizeBytes: number
  /** For `range`. */
  range?: RangeJobInput
  /**
   * For `sum`, if the file is still being written: its current size, in memory that the writing thread updates.
   * `sizeBytes` is then only an estimate.
   */
  growth?: BigInt64Array
  /** For `contents`: report all revisions. */
  listsRevisions?: boolean
  /** For `contents`. Default: true. */
  countsKeys?: boolean
  /** For `continued`. */
  continuation?: Continuation
}

/** One stored version of a key, with a checksum instead of its value, which is too large to pass between threads. */
export interface SummedRevision extends Omit<StoredRevision, 'value'> {
  /** CRC-32 of the stored record, with key, revisions and value. */
  sum: number
}

/**
 * What a job sends to the main thread while it runs. Keys are strings in Latin-1, because a buffer would be copied
 * together with the whole larger buffer that it is a view of.
 */
export type Report =
  | { readBytes: number }
  | { revisions: (Omit<SummedRevision, 'key'> & { key: string })[] }
  | { changes: StoredChanges }

type Send = (report: Report) => void

/** The jobs by name. Each blocks its thread, so call it with `runJob`, which starts a worker. */
export const jobs = {
  /** Verifies the SHA-256 at the end of the file. */
  sum({ descriptor, sizeBytes, growth }: JobInput, send: Send) {
    const count = progressCounter(send)
    const fillWithProgress = (buffer: Uint8Array, position: number): void => {
      fill(descriptor, buffer, position)
      count(buffer.length)
    }
    return snapshotSum(fillWithProgress, growth === undefined ? [sizeBytes] : sizesOf(growth))
  },

  /** Reports the changes of the keys in a range. */
  range({ descriptor, sizeBytes, range }: JobInput, send: Send) {
    if (range === undefined) throw new Error('the job needs a range')
    return readChangesInRange(readingAhead(descriptor, usualPageBytes), sizeBytes, range, (changes) =>
      send({ changes }),
    )
  },

  /** Computes what `etcdutl snapshot status` prints. */
  contents({ descriptor, sizeBytes, listsRevisions, countsKeys = true }: JobInput, send: Send) {
    let revisions: Extract<Report, { revisions: unknown }>['revisions'] = []
    const reportRevision = ({ key, sizeBytes: size, addedKeys, isDeletion, value }: StoredRevision): void => {
      let sum = 0
      value((piece) => (sum = crc32(piece, sum)))
      revisions.push({ key: key.toString('latin1'), sizeBytes: size, addedKeys, isDeletion, sum })
      if (revisions.length < revisionsPerReport) return
      send({ revisions })
      revisions = []
    }
    const contents = snapshotContents(
      readerWithProgress(descriptor, send),
      sizeBytes,
      listsRevisions ? reportRevision : undefined,
      countsKeys ? liveKeys() : liveKeys({ keys: 0, bytes: 0 }),
    )
    send({ revisions })
    return contents
  },

  /** Computes the hash that etcd itself computes of all keys and values, with their history. */
  keysHash: ({ descriptor, sizeBytes }: JobInput, send: Send) =>
    keysHash(readerWithProgress(descriptor, send), sizeBytes),

  /** Writes a new snapshot from this one and later changes. */
  continued({ descriptor, continuation }: JobInput) {
    if (continuation === undefined) throw new Error('the job needs a continuation')
    return continueSnapshot(descriptor, continuation)
  },

  /** Hashes only the existing keys, so that compactions make no difference. */
  presentKeysHash: ({ descriptor }: JobInput) => presentKeysHash(descriptor),

  leaseTtls: ({ descriptor }: JobInput) => leaseTtls(descriptor),

  /** Finds one key of each lease. */
  leasedKeys: ({ descriptor }: JobInput) => leasedKeys(descriptor),

  /** Finds the keys with a short lease, such as the locks of clients. */
  locks: ({ descriptor, sizeBytes }: JobInput) => storedLocks(bytesOf(descriptor), sizeBytes),
}

export type JobName = keyof typeof jobs

function readerWithProgress(descriptor: number, send: Send): ReadBytes {
  const read = readingAhead(descriptor, usualPageBytes)
  const count = progressCounter(send)
  return (position, length) => {
    count(length)
    return read(position, length)
  }
}

const usualPageBytes = 4096
const revisionsPerReport = 2000
const reportedEveryBytes = 16 * 2 ** 20

function progressCounter(send: Send): (bytes: number) => void {
  let readBytes = 0
  let reported = 0
  return (bytes) => {
    readBytes += bytes
    if (readBytes - reported < reportedEveryBytes) return
    reported = readBytes
    send({ readBytes })
  }
}
