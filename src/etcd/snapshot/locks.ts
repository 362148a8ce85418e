import { keyValueOf } from '../kv/messages.ts'
import type { KeyValue } from '../kv/model.ts'
import { encodeProtobuf } from '../kv/protobuf.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { replaceBuckets, type DatabasePatch } from './bbolt-patch.ts'
import { BboltDatabase, type Bucket } from './bbolt.ts'
import { putRecord, revisionKey, joinPieces } from './changes.ts'
import { parseMessage } from './continued.ts'
import { bucketsOf, compactedRevision, mainRevision } from './snapshot-contents.ts'

/**
 * A key counts as a client's lock if its lease has at most this TTL. Locks and heartbeats use between 15 seconds
 * (kube-apiserver) and 60 (etcd's own mutex), and users raise that. Leases of data last 15 minutes (Cilium) or an hour
 * (events of Kubernetes).
 */
export const maxLockTtlS = 300

/**
 * A key with a short lease, such as a client's lock, leader key or heartbeat. This file finds such keys in etcd's
 * database file, and removes them from it. The key and the value are in Latin-1.
 */
export interface Lock extends Pick<KeyValue, 'lease' | 'createRevision' | 'version'> {
  key: string
  value: string
}

export function lockOf({ key, value, lease, createRevision, version }: Omit<KeyValue, 'modRevision'>): Lock {
  return { key: key.toString('latin1'), value: value.toString('latin1'), lease, createRevision, version }
}

/** Returns the TTL of each lease. Reads no keys. Like all readers here, it throws `BrokenDatabase`. */
export function storedTtls(read: ReadBytes, sizeBytes: number): Map<bigint, number> {
  const ttls = new Map<bigint, number>()
  eachLease(read, sizeBytes, ({ id, ttlS }) => ttls.set(id, ttlS))
  return ttls
}

export function onlyShortLeases(ttls: ReadonlyMap<bigint, number>): Map<bigint, number> {
  return new Map(ttls.entries().filter(([, ttlS]) => ttlS <= maxLockTtlS))
}

export function shortLeases(read: ReadBytes, sizeBytes: number): Map<bigint, number> {
  return onlyShortLeases(storedTtls(read, sizeBytes))
}

/** Returns the keys whose current lease is short. Reads the whole database. */
export function storedLocks(read: ReadBytes, sizeBytes: number): Lock[] {
  const leases = shortLeases(read, sizeBytes)
  const locks = new Map<string, Lock>()
  eachRecord(read, sizeBytes, 0, (record) => {
    if (leases.has(record.lease)) locks.set(record.key.toString('latin1'), lockOf(record))
    else locks.delete(record.key.toString('latin1'))
  })
  return [...locks.values()]
}

/** Returns the last state of each key that was changed after this revision. A deleted key has no lease. */
export function changesAfter(read: ReadBytes, sizeBytes: number, revision: number): Lock[] {
  const changes = new Map<string, Lock>()
  eachRecord(read, sizeBytes, revision + 1, (record) => changes.set(record.key.toString('latin1'), lockOf(record)))
  return [...changes.values()]
}

/** The revision that a member with this database reports. Reads only a few pages. */
export function storedRevision(read: ReadBytes, sizeBytes: number): number {
  return Math.max(lastRecord(read, sizeBytes).revision, compactedRevision(read, sizeBytes))
}

/** The keys and leases to delete from a database. */
export interface Removal {
  keys: readonly string[]
  leases: ReadonlySet<bigint>
  /** Keys that must stay although their lease is deleted. Each moves to a new lease with the same TTL and ID `to`. */
  moves: readonly { lock: Lock; to: bigint }[]
}

/**
 * Returns the changes to the database file that delete these keys and leases in one revision, or undefined if they are
 * deleted already.
 */
export function removalPatch(
  read: ReadBytes,
  sizeBytes: number,
  { keys, leases, moves }: Removal,
): DatabasePatch | undefined {
  const last = lastRecord(read, sizeBytes)
  // Skip keys that are deleted already, because etcd panics at its start if a key is deleted twice. A restore patches
  // its data at most twice, so the last two revisions are enough to check.
  const deleted = changesAfter(read, sizeBytes, last.revision - 2).filter(({ lease }) => lease === 0n)
  const deletedKeys = new Set(deleted.map(({ key }) => key))
  const keysToDelete = keys.filter((key) => !deletedKeys.has(key))
  const newIds = new Map(moves.values().map(({ lock, to }) => [lock.lease, to]))
  // Each lease's key and record in one text, as two buffers would take several times the memory.
  const remainingLeases: string[] = []
  let endsLease = false
  if (leases.size > 0)
    eachLease(read, sizeBytes, ({ id, ttlS, record }) => {
      endsLease ||= leases.has(id)
      const newId = newIds.get(id)
      if (newId !== undefined || !leases.has(id))
        remainingLeases.push(Buffer.concat(newId === undefined ? record : leaseRecord(newId, ttlS)).toString('latin1'))
    })
  if (keysToDelete.length === 0 && !endsLease) return undefined
  // etcdutl raises the revision in a restore by writing an empty record, and marks all before it as compacted. If that
  // record is the last one, add the deletions to its revision, so that the keys cannot be read at any.
  const [revision, firstSubRevision] = last.isEmpty
    ? [last.revision, last.subRevision + 1]
    : [storedRevision(read, sizeBytes) + 1, 0]
  function* changes(): Generator<[Buffer, Buffer]> {
    let subRevision = firstSubRevision
    for (const key of keysToDelete)
      yield [revisionKey(revision, subRevision++, true), encodeProtobuf([[1, Buffer.from(key, 'latin1')]])]
    for (const { lock, to } of moves) yield [revisionKey(revision, subRevision++), movedRecord(lock, to, revision)]
  }
  const leaseRecords = remainingLeases
    .toSorted()
    .values()
    .map((text) => {
      const bytes = Buffer.from(text, 'latin1')
      return [bytes.subarray(0, leaseKeyBytes), bytes.subarray(leaseKeyBytes)] as const
    })
  return replaceBuckets(
    read,
    sizeBytes,
    leases.size === 0 ? {} : { lease: leaseRecords },
    keysToDelete.length + moves.length === 0 ? {} : { key: changes() },
  )
}

/** The key keeps its create revision, which is its place in an election. */
function movedRecord({ key, value, createRevision, version }: Lock, lease: bigint, modRevision: number): Buffer {
  const bytes = { key: Buffer.from(key, 'latin1'), value: Buffer.from(value, 'latin1') }
  return putRecord({ ...bytes, createRevision, modRevision, version: version + 1, lease })
}

function leaseRecord(id: bigint, ttlS: number): [Buffer, Buffer] {
  const key = Buffer.alloc(leaseKeyBytes)
  key.writeBigInt64BE(id)
  // oxfmt-ignore
  return [key, encodeProtobuf([[1, id], [2, ttlS]])]
}

/** A lease's record has only three numbers: its ID (field 1), its TTL (field 2), and the remaining time. */
const maxLeaseRecordBytes = 100

const leaseKeyBytes = 8

function eachLease(
  read: ReadBytes,
  sizeBytes: number,
  take: (lease: { id: bigint; ttlS: number; record: [Buffer, Buffer] }) => unknown,
): void {
  const { database, bucket } = openBucket(read, sizeBytes, 'lease')
  if (bucket === undefined) return
  database.each(bucket, ({ key, sizeBytes: size, value }) => {
    if (key.length !== leaseKeyBytes || size > maxLeaseRecordBytes)
      throw new BrokenDatabase('one of its leases is damaged')
    const stored = joinPieces(size, value)
    const lease = parseMessage(stored)
    take({ id: lease.bigint(1), ttlS: lease.number(2), record: [key, stored] })
  })
}

/** Visits the changes of all keys from the revision `from` on. Skips the empty record that a restore writes. */
function eachRecord(read: ReadBytes, sizeBytes: number, from: number, take: (record: KeyValue) => unknown): void {
  const { database, bucket } = openBucket(read, sizeBytes, 'key')
  if (bucket === undefined) return
  database.each(
    bucket,
    ({ sizeBytes: size, value }) => void (size > 0 && take(keyValueOf(parseMessage(joinPieces(size, value))))),
    revisionKey(Math.max(from, 0)),
  )
}

function lastRecord(read: ReadBytes, sizeBytes: number): { revision: number; subRevision: number; isEmpty: boolean } {
  const { database, bucket } = openBucket(read, sizeBytes, 'key')
  let last = { revision: 0, subRevision: 0, isEmpty: false }
  if (bucket !== undefined)
    database.each(database.rightEdge(bucket).leaf, ({ key, sizeBytes: size }) => {
      last = { revision: mainRevision(key), subRevision: Number(key.readBigUInt64BE(9)), isEmpty: size === 0 }
    })
  return last
}

function openBucket(
  read: ReadBytes,
  sizeBytes: number,
  name: string,
): { database: BboltDatabase; bucket: Bucket | undefined } {
  const database = new BboltDatabase(read, readMeta(read, sizeBytes))
  return { database, bucket: bucketsOf(database).find((each) => each.name === name)?.bucket }
}
