import { keyValueOf } from '../kv/messages.ts'
import type { KeyValue } from '../kv/model.ts'
import { encode } from '../kv/protobuf.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { replaceBuckets, type DatabasePatch } from './bbolt-patch.ts'
import { Database, type Bucket } from './bbolt.ts'
import { revisionKey, whole } from './changes.ts'
import { parseMessage } from './continued.ts'
import { bucketsOf, compactedRevision, mainRevision } from './snapshot-contents.ts'

/**
 * The longest TTL of a lock. Locks and heartbeats use 15 s (kube-apiserver), 25 s (Cilium), 30 s (Patroni) or 60 s
 * (etcd's own mutex), and users raise these. Data has 15 minutes (Cilium) or an hour (events of Kubernetes).
 */
export const maxLockTtlS = 300

/** A key with a short lease. The key and the value are in Latin-1. */
export interface Lock {
  key: string
  value: string
  lease: bigint
}

export function lockOf({ key, value, lease }: Pick<KeyValue, 'key' | 'value' | 'lease'>): Lock {
  return { key: key.toString('latin1'), value: value.toString('latin1'), lease }
}

/** Returns the TTL of each short lease. Reads only a few pages. Like all functions here, it throws `BrokenDatabase`. */
export function shortLeases(read: ReadBytes, sizeBytes: number): Map<bigint, number> {
  return new Map(
    leasesIn(read, sizeBytes)
      .filter(({ ttlS }) => ttlS <= maxLockTtlS)
      .map(({ id, ttlS }) => [id, ttlS]),
  )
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

/** Deletes keys and leases in one transaction. Returns undefined if that has been done already. */
export function removalPatch(
  read: ReadBytes,
  sizeBytes: number,
  { keys, leases }: { keys: readonly string[]; leases: ReadonlySet<bigint> },
): DatabasePatch | undefined {
  const last = lastRecord(read, sizeBytes)
  // etcd panics at its start if a key is deleted twice.
  const deleted = changesAfter(read, sizeBytes, last.revision - 1).filter(({ lease }) => lease === 0n)
  const isDeleted = new Set(deleted.map(({ key }) => key))
  const left = keys.filter((key) => !isDeleted.has(key))
  const all = leasesIn(read, sizeBytes)
  const kept = all.filter(({ id }) => !leases.has(id))
  if (left.length === 0 && kept.length === all.length) return undefined
  // A restore compacts up to its empty record. Deletions in that revision leave no revision at which the keys exist.
  const [revision, first] = last.isEmpty ? [last.revision, last.place + 1] : [storedRevision(read, sizeBytes) + 1, 0]
  const deletions = left.map(
    (key, index) => [revisionKey(revision, first + index, true), encode([[1, Buffer.from(key, 'latin1')]])] as const,
  )
  const appended = deletions.length === 0 ? {} : { key: deletions }
  return replaceBuckets(read, sizeBytes, { lease: kept.map(({ record }) => record) }, appended)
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
