import { createHash, hash } from 'node:crypto'
import { fstatSync, fsyncSync } from 'node:fs'
import { crc32 } from 'node:zlib'

import { keyValueOf } from '../kv/messages.ts'
import { encode, Message } from '../kv/protobuf.ts'
import { BrokenDatabase } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { DatabaseWriter, writeAll } from './bbolt-writer.ts'
import { Database } from './bbolt.ts'
import { eachChange, revisionKey, whole, type OnRecord } from './changes.ts'
import { bytesOf } from './file-bytes.ts'
import { bucketsOf, keyOf, mainRevision } from './snapshot-contents.ts'

/** The changes that continue a snapshot. */
export interface Continuation {
  /** Open files: one of `changeRecords`, and an empty one for the result. */
  changes: number
  output: number
  /** The revision of the last change. */
  revision: number
  /** In seconds, for each lease that a changed key has at the end. Without its lease, a key would stay for ever. */
  ttls: ReadonlyMap<bigint, number>
}

/** `misfit`: the first revision that does not follow from those before it. */
export type Continued = { written: true } | { misfit: number } | { unwritten: string }

/**
 * Writes a snapshot with later changes. It counts as compacted up to the revision before the last one, and has no
 * earlier history of the changed keys, which could exceed the quota. With the last revision, all releases and their
 * tools agree on the revision of the file. The memory grows only with the number of changed keys. Throws
 * `BrokenDatabase`.
 */
export function continueSnapshot(descriptor: number, continuation: Continuation): Continued {
  const { changes, output, revision } = continuation
  const stored = bucketReader(descriptor)
  const eachChanged = (take: OnRecord): void => eachChange(bytesOf(changes), fstatSync(changes).size, take)
  const changed = new Set<string>()
  eachChanged((_, value) => changed.add(nameIn(value)))

  const keys = new LatestRecords()
  let kept: Float64Array | undefined
  let misfit: number | undefined
  stored.each('key', (key, value) => changed.has(nameIn(value)) && keys.add(key, value))
  eachChanged((key, value) => {
    if (mainRevision(key) === revision) kept ??= keys.places()
    if (!keys.add(key, value)) misfit ??= mainRevision(key)
  })
  if (misfit !== undefined || kept === undefined) return { misfit: misfit ?? revision }

  const leases = withLeases(stored.all('lease'), continuation.ttls)
  const compacted = revisionKey(revision - 1)
  const meta = stored.all('meta').set('scheduledCompactRev', compacted).set('finishedCompactRev', compacted)
  const isKept = isAmong(kept)
  const fills = new Map(
    Object.entries<(add: OnRecord) => void>({
      key(add) {
        stored.each('key', (key, value) => (!changed.has(nameIn(value)) || isKept()) && add(key, value))
        eachChanged((key, value) => (isKept() || mainRevision(key) === revision) && add(key, value))
      },
      lease: (add) => inOrder(leases, add),
      meta: (add) => inOrder(meta, add),
    }),
  )
  const writer = new DatabaseWriter(output, stored.meta)
  try {
    for (const name of [...new Set([...stored.names, ...fills.keys()])].toSorted())
      writer.bucket(name, fills.get(name) ?? ((add) => stored.each(name, add)))
    appendSum(output, writer.finish())
    return { written: true }
  } catch (error) {
    // An error loses its fields between threads.
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
    return { unwritten: (error as Error).message }
  }
}

/** Hashes the existing keys with their values, revisions and leases. Unlike etcd's hash, it ignores compactions. */
export function presentKeysHash(descriptor: number): string {
  const stored = bucketReader(descriptor)
  const sum = Buffer.alloc(32)
  // To save memory, each pass takes a share of the keys. So the sum must not depend on their order.
  const passes = Math.ceil(fstatSync(descriptor).size / 2 ** 30)
  for (let pass = 0; pass < passes; pass++) {
    const ofShare = (take: OnRecord): void =>
      stored.each('key', (key, value) => value.length > 0 && crc32(keyOf(value)) % passes === pass && take(key, value))
    const keys = new LatestRecords()
    ofShare((key, value) => keys.add(key, value))
    const isPresent = isAmong(keys.places())
    ofShare((_, value) => {
      if (isPresent()) hash('sha256', value, 'buffer').forEach((byte, at) => (sum[at] = sum.readUInt8(at) ^ byte))
    })
  }
  return sum.toString('hex')
}

/** The TTLs with which the leases of a snapshot were granted, in seconds. */
export function leaseTtls(descriptor: number): Map<bigint, number> {
  return ttlsIn(bucketReader(descriptor).all('lease'))
}

/** One key of each lease, in Latin-1. The history counts too. */
export function leasedKeys(descriptor: number): Map<bigint, string> {
  const keys = new Map<bigint, string>()
  bucketReader(descriptor).each('key', (_, value) => {
    const { key, lease } = keyValueOf(parseMessage(value))
    if (lease !== 0n) keys.set(lease, key.toString('latin1'))
  })
  return keys
}

export function parseMessage(stored: Buffer): Message {
  try {
    return new Message(stored)
  } catch (error) {
    throw new BrokenDatabase((error as Error).message)
  }
}

/** A restore raises the revision with an empty record. */
function nameIn(stored: Buffer): string {
  return stored.length === 0 ? '' : keyOf(stored).toString('latin1')
}

/** Follows the records in their order, and remembers the last one of each key that exists. */
class LatestRecords {
  readonly #keys = new Map<string, { place: number; version: number }>()
  #count = 0

  /** Returns false if the record does not follow from the earlier ones. */
  add(revision: Buffer, stored: Buffer): boolean {
    const place = this.#count++
    const name = nameIn(stored)
    if (revision.length === deletionBytes) return this.#keys.delete(name)
    const { version } = keyValueOf(new Message(stored))
    const before = this.#keys.get(name)?.version ?? 0
    this.#keys.set(name, { place, version })
    return version === before + 1
  }

  places(): Float64Array {
    return Float64Array.from(this.#keys.values(), ({ place }) => place).toSorted()
  }
}

const deletionBytes = 18

/**
 * Returns a function to call once per record, in order. It returns true if the record's index is in the sorted
 * `places`.
 */
function isAmong(places: Float64Array): () => boolean {
  let [place, next] = [0, 0]
  return () => places[next] === place++ && ++next > 0
}

/**
 * Leases of the snapshot that have ended meanwhile have no keys, and expire again. All leases lose the remaining time
 * that etcd may have stored with them, because their clients may have renewed them since.
 */
function withLeases(stored: ReadonlyMap<string, Buffer>, ttls: Continuation['ttls']): Map<string, Buffer> {
  const leases = new Map<string, Buffer>()
  for (const [id, ttlS] of [...ttlsIn(stored), ...ttls]) {
    const key = Buffer.alloc(8)
    key.writeBigInt64BE(id)
    // oxfmt-ignore
    leases.set(key.toString('latin1'), encode([[1, id], [2, ttlS]]))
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

/** A `Database` reads each page only once, so each pass has its own. */
function bucketReader(descriptor: number) {
  const read = bytesOf(descriptor)
  const meta = readMeta(read, fstatSync(descriptor).size)
  const open = (): Database => new Database(read, meta)
  const each = (name: string, take: OnRecord): void => {
    const database = open()
    const found = bucketsOf(database).find((bucket) => bucket.name === name)
    if (found) database.each(found.bucket, (element) => take(element.key, whole(element.sizeBytes, element.value)))
  }
  const all = (name: string): Map<string, Buffer> => {
    const records = new Map<string, Buffer>()
    each(name, (key, value) => records.set(key.toString('latin1'), value))
    return records
  }
  return { meta, names: bucketsOf(open()).map(({ name }) => name), each, all }
}

function appendSum(descriptor: number, sizeBytes: number): void {
  const [read, sum] = [bytesOf(descriptor), createHash('sha256')]
  for (let at = 0; at < sizeBytes; at += 2 ** 20) sum.update(read(at, Math.min(2 ** 20, sizeBytes - at)))
  writeAll(descriptor, sum.digest(), sizeBytes)
  fsyncSync(descriptor)
}
