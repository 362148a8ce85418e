import { createHash, hash } from 'node:crypto'
import { fstatSync, fsyncSync } from 'node:fs'
import { crc32 } from 'node:zlib'

import { keyValueOf } from '../kv/messages.ts'
import { encodeProtobuf, ProtobufMessage } from '../kv/protobuf.ts'
import { BrokenDatabase } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { DatabaseWriter, writeAll } from './bbolt-writer.ts'
import { BboltDatabase } from './bbolt.ts'
import { eachChange, revisionKey, joinPieces, type OnRecord } from './changes.ts'
import { bytesOf } from './file-bytes.ts'
import { bucketsOf, keyOfRevision, mainRevision } from './snapshot-contents.ts'

/** The changes that were made after a snapshot was taken. With them, it can be continued up to a later revision. */
export interface Continuation {
  /** File descriptors: `changes` has the records of the changes, and `output` is an empty file for the result. */
  changes: number
  output: number
  /** The revision of the last change. */
  revision: number
  /**
   * The TTL in seconds of each lease that a changed key has at the end. Without its lease, a key would never expire.
   */
  ttls: ReadonlyMap<bigint, number>
}

/** `misfit`: the first revision that does not follow from those before it. `unwritten`: the message of an I/O error. */
export type Continued = { written: true } | { misfit: number } | { unwritten: string }

/**
 * Writes a new snapshot: the one in the open file `descriptor` plus later changes. Throws `BrokenDatabase`.
 *
 * A snapshot is a bbolt database, whose bucket `key` has one record for each write: the revision is the record's key,
 * and the etcd key with its value is the record's value. The full history of the changed keys could exceed the quota,
 * so the result omits it, and is marked as compacted up to the revision before the last one. The last revision stays,
 * so that all releases and their tools agree on the file's revision. Memory grows only with the number of changed keys.
 */
export function continueSnapshot(descriptor: number, continuation: Continuation): Continued {
  const { changes, output, revision } = continuation
  const snapshot = bucketReader(descriptor)
  const eachChanged = (take: OnRecord): void => eachChange(bytesOf(changes), fstatSync(changes).size, take)
  const changedKeys = new Set<string>()
  eachChanged((_, value) => changedKeys.add(keyNameIn(value)))

  // First pass: follow the changed keys through the snapshot and the changes, to check that they fit together, and to
  // find the record that each key has just before the last revision.
  const keys = new LatestRecords()
  let keptIndexes: Float64Array | undefined
  let misfit: number | undefined
  snapshot.each('key', (key, value) => changedKeys.has(keyNameIn(value)) && keys.add(key, value))
  eachChanged((key, value) => {
    if (mainRevision(key) === revision) keptIndexes ??= keys.indexes()
    if (!keys.add(key, value)) misfit ??= mainRevision(key)
  })
  if (misfit !== undefined || keptIndexes === undefined) return { misfit: misfit ?? revision }

  // Second pass: copy the database. Of the changed keys, only those records and the last revision remain. The records
  // must come in the same order as above, because `isNextKept` counts them.
  const leases = withLeases(snapshot.all('lease'), continuation.ttls)
  const compacted = revisionKey(revision - 1)
  const meta = snapshot.all('meta').set('scheduledCompactRev', compacted).set('finishedCompactRev', compacted)
  const isNextKept = isAmong(keptIndexes)
  const rewrittenBuckets = new Map(
    Object.entries<(add: OnRecord) => void>({
      key(add) {
        snapshot.each('key', (key, value) => (!changedKeys.has(keyNameIn(value)) || isNextKept()) && add(key, value))
        eachChanged((key, value) => (isNextKept() || mainRevision(key) === revision) && add(key, value))
      },
      lease: (add) => inOrder(leases, add),
      meta: (add) => inOrder(meta, add),
    }),
  )
  const writer = new DatabaseWriter(output, snapshot.meta)
  try {
    for (const name of [...new Set([...snapshot.names, ...rewrittenBuckets.keys()])].toSorted())
      writer.bucket(name, rewrittenBuckets.get(name) ?? ((add) => snapshot.each(name, add)))
    appendSum(output, writer.finish())
    return { written: true }
  } catch (error) {
    // This runs in a worker thread, and a thrown error would lose its fields on the way out. So return an I/O error.
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
    return { unwritten: (error as Error).message }
  }
}

/** Hashes the existing keys with their values, revisions and leases. Unlike etcd's hash, it ignores compactions. */
export function presentKeysHash(descriptor: number): string {
  const snapshot = bucketReader(descriptor)
  const sum = Buffer.alloc(32)
  // To save memory, each pass takes a share of the keys. So the sum must not depend on their order.
  const passes = Math.ceil(fstatSync(descriptor).size / bytesPerPass)
  for (let pass = 0; pass < passes; pass++) {
    const eachInShare = (take: OnRecord): void =>
      snapshot.each(
        'key',
        (key, value) => value.length > 0 && crc32(keyOfRevision(value)) % passes === pass && take(key, value),
      )
    const keys = new LatestRecords()
    eachInShare((key, value) => keys.add(key, value))
    const isNextPresent = isAmong(keys.indexes())
    eachInShare((_, value) => {
      if (isNextPresent())
        hash('sha256', value, 'buffer').forEach((byte, offset) => (sum[offset] = sum.readUInt8(offset) ^ byte))
    })
  }
  return sum.toString('hex')
}

/** The TTLs with which the leases of a snapshot were granted, in seconds. */
export function leaseTtls(descriptor: number): Map<bigint, number> {
  return ttlsIn(bucketReader(descriptor).all('lease'))
}

/** Returns one key for each lease, in Latin-1, also if only an old revision of the key has that lease. */
export function leasedKeys(descriptor: number): Map<bigint, string> {
  const keys = new Map<bigint, string>()
  bucketReader(descriptor).each('key', (_, value) => {
    const { key, lease } = keyValueOf(parseMessage(value))
    if (lease !== 0n) keys.set(lease, key.toString('latin1'))
  })
  return keys
}

export function parseMessage(stored: Buffer): ProtobufMessage {
  try {
    return new ProtobufMessage(stored)
  } catch (error) {
    throw new BrokenDatabase((error as Error).message)
  }
}

/** Returns the record's key, or '' for the empty record with which a restore raises the revision. */
function keyNameIn(stored: Buffer): string {
  return stored.length === 0 ? '' : keyOfRevision(stored).toString('latin1')
}

/** Follows the records in their order, and remembers the last one of each key that exists. */
class LatestRecords {
  readonly #keys = new Map<string, { index: number; version: number }>()
  #count = 0

  /**
   * Returns false if the record does not follow from the earlier ones: it deletes a missing key, or skips a version.
   */
  add(revision: Buffer, stored: Buffer): boolean {
    const index = this.#count++
    const name = keyNameIn(stored)
    if (revision.length === deletionBytes) return this.#keys.delete(name)
    const { version } = keyValueOf(new ProtobufMessage(stored))
    const before = this.#keys.get(name)?.version ?? 0
    this.#keys.set(name, { index, version })
    return version === before + 1
  }

  /** The positions of the remembered records among all that were added, in ascending order. */
  indexes(): Float64Array {
    return Float64Array.from(this.#keys.values(), ({ index }) => index).toSorted()
  }
}

/** A record's key is a revision of 17 bytes. etcd appends one more if the record is a deletion. */
const deletionBytes = 18
const bytesPerPass = 2 ** 30

/**
 * Returns a function to call once per record, in order. It returns true if the record's index is in the sorted
 * `indexes`.
 */
function isAmong(indexes: Float64Array): () => boolean {
  let index = 0
  let next = 0
  return () => {
    if (indexes[next] !== index++) return false
    next++
    return true
  }
}

/**
 * Returns the records of the snapshot's leases plus those in `ttls`. A lease that has ended since the snapshot has no
 * keys, and simply expires again. Each lease gets its full TTL instead of the remaining time that etcd may have stored,
 * because its client may have renewed it since.
 */
function withLeases(leaseRecords: ReadonlyMap<string, Buffer>, ttls: Continuation['ttls']): Map<string, Buffer> {
  const leases = new Map<string, Buffer>()
  for (const [id, ttlS] of [...ttlsIn(leaseRecords), ...ttls]) {
    const key = Buffer.alloc(8)
    key.writeBigInt64BE(id)
    // oxfmt-ignore
    leases.set(key.toString('latin1'), encodeProtobuf([[1, id], [2, ttlS]]))
  }
  return leases
}

function ttlsIn(leases: ReadonlyMap<string, Buffer>): Map<bigint, number> {
  return new Map([...leases.values()].map(parseMessage).map((lease) => [lease.bigint(1), lease.number(2)]))
}

function inOrder(records: ReadonlyMap<string, Buffer>, add: OnRecord): void {
  for (const [key, value] of [...records].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    add(Buffer.from(key, 'latin1'), value)
}

/** A `BboltDatabase` reads each page only once, so each pass has its own. */
function bucketReader(descriptor: number) {
  const read = bytesOf(descriptor)
  const meta = readMeta(read, fstatSync(descriptor).size)
  const open = (): BboltDatabase => new BboltDatabase(read, meta)
  const each = (name: string, take: OnRecord): void => {
    const database = open()
    const namedBucket = bucketsOf(database).find((bucket) => bucket.name === name)
    if (namedBucket)
      database.each(namedBucket.bucket, (element) => take(element.key, joinPieces(element.sizeBytes, element.value)))
  }
  const all = (name: string): Map<string, Buffer> => {
    const records = new Map<string, Buffer>()
    each(name, (key, value) => records.set(key.toString('latin1'), value))
    return records
  }
  return { meta, names: bucketsOf(open()).map(({ name }) => name), each, all }
}

/** Appends the SHA-256 that turns a database into a snapshot. */
function appendSum(descriptor: number, sizeBytes: number): void {
  const read = bytesOf(descriptor)
  const sum = createHash('sha256')
  for (let offset = 0; offset < sizeBytes; offset += 2 ** 20)
    sum.update(read(offset, Math.min(2 ** 20, sizeBytes - offset)))
  writeAll(descriptor, sum.digest(), sizeBytes)
  fsyncSync(descriptor)
}
