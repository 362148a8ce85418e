import { keyValueOf } from '../kv/messages.ts'
import type { KeyValue } from '../kv/model.ts'
import { encode } from '../kv/protobuf.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { replaceBuckets, type DatabasePatch } from './bbolt-patch.ts'
import { Database, type Bucket } from './bbolt.ts'
import { putRecord, revisionKey, whole } from './changes.ts'
import { parseMessage } from './continued.ts'
import { bucketsOf, compactedRevision, mainRevision } from './snapshot-contents.ts'

/**
 * The longest TTL of a lock. Locks and heartbeats use 15 s (kube-apiserver), 25 s (Cilium), 30 s (Patroni) or 60 s
 * (etcd's own mutex), and users raise these. Data has 15 minutes (Cilium) or an hour (events of Kubernetes).
 */
export const maxLockTtlS = 300

/** A key with a short lease. The key and the value are in Latin-1. */
export interface Lock extends Pick<KeyValue, 'lease' | 'createRevision' | 'version'> {
  key: string
  value: string
}

export function lockOf({ key, value, lease, createRevision, version }: Omit<KeyValue, 'modRevision'>): Lock {
  return { key: key.toString('latin1'), value: value.toString('latin1'), lease, createRevision, version }
}

/** Returns the TTL of each lease. Reads no keys. Like all readers here, it throws `BrokenDatabase`. */
export function storedTtls(read: ReadBytes, sizeBytes: number): Map<bigint, number> {
  return new Map(leasesIn(read, sizeBytes).map(({ id, ttlS }) => [id, ttlS]))
}

export function shortOf(ttls: ReadonlyMap<bigint, number>): Map<bigint, number> {
  return new Map([...ttls].filter(([, ttlS]) => ttlS <= maxLockTtlS))
}

export function shortLeases(read: ReadBytes, sizeBytes: number): Map<bigint, number> {
  return shortOf(storedTtls(read, sizeBytes))
}

/** Reads the whole database. */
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

export interface Removal {
  keys: readonly string[]
  leases: ReadonlySet<bigint>
  /** Keys of these leases that stay, each with the ID of a new lease of the same TTL. */
  moves: readonly { lock: Lock; to: bigint }[]
}

/** Deletes keys and leases in one transaction. Returns undefined if that has been done already. */
export function removalPatch(
  read: ReadBytes,
  sizeBytes: number,
  { keys, leases, moves }: Removal,
): DatabasePatch | undefined {
  const last = lastRecord(read, sizeBytes)
  // etcd panics at its start if a key is deleted twice. A restore patches its data at most twice.
  const deleted = changesAfter(read, sizeBytes, last.revision - 2).filter(({ lease }) => lease === 0n)
  const isDeleted = new Set(deleted.map(({ key }) => key))
  const left = keys.filter((key) => !isDeleted.has(key))
  const all = leases.size === 0 ? [] : leasesIn(read, sizeBytes)
  if (left.length === 0 && !all.some(({ id }) => leases.has(id))) return undefined
  // A restore compacts up to its empty record. Deletions in that revision leave no revision at which the keys exist.
  const [revision, first] = last.isEmpty ? [last.revision, last.place + 1] : [storedRevision(read, sizeBytes) + 1, 0]
  const changes = [
    ...left.map((key) => ({ isDeletion: true, record: encode([[1, Buffer.from(key, 'latin1')]]) })),
    ...moves.map(({ lock, to }) => ({ isDeletion: false, record: movedRecord(lock, to, revision) })),
  ].map(({ isDeletion, record }, index) => [revisionKey(revision, first + index, isDeletion), record] as const)
  const newIds = new Map(moves.map(({ lock, to }) => [lock.lease, to]))
  const lease = all.flatMap(({ id, ttlS, record }) => {
    const newId = newIds.get(id)
    if (newId !== undefined) return [leaseRecord(newId, ttlS)]
    return leases.has(id) ? [] : [record]
  })
  return replaceBuckets(
    read,
    sizeBytes,
    leases.size === 0 ? {} : { lease },
    changes.length === 0 ? {} : { key: changes },
  )
}

/** The key keeps its create revision, which is its place in an election. */
function movedRecord({ key, value, createRevision, version }: Lock, lease: bigint, modRevision: number): Buffer {
  const bytes = { key: Buffer.from(key, 'latin1'), value: Buffer.from(value, 'latin1') }
  return putRecord({ ...bytes, createRevision, modRevision, version: version + 1, lease })
}

function leaseRecord(id: bigint, ttlS: number): [Buffer, Buffer] {
  const key = Buffer.alloc(8)
  key.writeBigInt64BE(id)
  // oxfmt-ignore
  return [key, encode([[1, id], [2, ttlS]])]
}

function leasesIn(read: ReadBytes, sizeBytes: number): { id: bigint; ttlS: number; record: [Buffer, Buffer] }[] {
  const leases: ReturnType<typeof leasesIn> = []
  const { database, bucket } = open(read, sizeBytes, 'lease')
  if (bucket !== undefined)
    database.each(bucket, ({ key, sizeBytes: size, value }) => {
      if (size > 100) throw new BrokenDatabase('one of its leases is damaged')
      const stored = whole(size, value)
      const lease = parseMessage(stored)
      leases.push({ id: lease.bigint(1), ttlS: lease.number(2), record: [key, stored] })
    })
  return leases
}

function eachRecord(read: ReadBytes, sizeBytes: number, from: number, take: (record: KeyValue) => unknown): void {
  const { database, bucket } = open(read, sizeBytes, 'key')
  if (bucket === undefined) return
  database.each(
    bucket,
    ({ sizeBytes: size, value }) => void (size > 0 && take(keyValueOf(parseMessage(whole(size, value))))),
    revisionKey(Math.max(from, 0)),
  )
}

function lastRecord(read: ReadBytes, sizeBytes: number): { revision: number; place: number; isEmpty: boolean } {
  const { database, bucket } = open(read, sizeBytes, 'key')
  let last = { revision: 0, place: 0, isEmpty: false }
  if (bucket !== undefined)
    database.each(database.rightEdge(bucket).leaf, ({ key, sizeBytes: size }) => {
      last = { revision: mainRevision(key), place: Number(key.readBigUInt64BE(9)), isEmpty: size === 0 }
    })
  return last
}

function open(read: ReadBytes, sizeBytes: number, name: string): { database: Database; bucket: Bucket | undefined } {
  const database = new Database(read, readMeta(read, sizeBytes))
  return { database, bucket: bucketsOf(database).find((each) => each.name === name)?.bucket }
}
