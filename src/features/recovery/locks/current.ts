import { createHash } from 'node:crypto'

import type { Lock, Removal } from '#etcd/snapshot/locks.ts'
import type { StoredLocks } from './stored.ts'

/**
 * Restored data contains the clients' locks (keys with a short lease) as they were then. Those that are still held must
 * stay, and the others must go. This is that decision, as stored for a resumed restore. It has bits instead of keys,
 * because the record must stay small.
 */
export interface RecordedLocks {
  /** One bit for each lock in the data, in hex: 1 if the lock stays, under a new lease. */
  current?: string | undefined
  /**
   * Takes the place of `current` in records that etcd-deploy 1.2.0 wrote. That release leaves the locks on their old
   * leases. If it resumed a newer restore, the remaining members would get other data than the first ones. The field
   * was renamed to prevent that.
   */
  kept?: string | undefined
  /** If the decision is based on the replaced cluster: the revision at which its locks were read. */
  presentAt?: number | undefined
  /** Otherwise the decision is based on the age of the data, and this is the time of the data. */
  timeMs?: number | undefined
}

/** What shows whether a lock in the restored data is still held. */
export interface Evidence {
  /** The keys of the cluster that the restore replaces. Undefined if it cannot be read. */
  present: readonly Lock[] | undefined
  /** Undefined if the time of the data is unknown. */
  ageMs: number | undefined
}

export function ageOf(timeMs: number | undefined): number | undefined {
  return timeMs === undefined ? undefined : Date.now() - timeMs
}

/**
 * Returns the locks in the data that are still held, and so stay until their holders have noticed the restore. The
 * replaced cluster decides if it can be read. Otherwise a lock counts as held if the data is younger than its TTL.
 */
export function currentLocks({ locks, ttls }: StoredLocks, { present, ageMs }: Evidence): Lock[] {
  if (present !== undefined) {
    const live = new Map(present.values().map((lock) => [lock.key, lock]))
    const ahead = aheadInQueues(present)
    return locks.filter((lock) => {
      const now = live.get(lock.key)
      // A client may have left an election's queue and joined it again since (see `queueOf`). Its restored key has the
      // old revision and would overtake the others, so it must go.
      const overtakes = lock.createRevision < (ahead.get(lock.key)?.createRevision ?? 0)
      return now !== undefined && hasSameHolder(lock, now) && !overtakes
    })
  }
  // Data from the future has the time of a wrong clock.
  if (ageMs === undefined || ageMs < -1000) return []
  return locks.filter(({ lease }) => ageMs < 1000 * (ttls.get(lease) ?? 0))
}

/**
 * Whether a lock in the data and its `live` key have the same holder. A lock names its holder in its value, or by the
 * lease at the end of its key.
 */
export function hasSameHolder(lock: Lock, live: Lock): boolean {
  return live.lease !== 0n && (lock.value === live.value || (lock.lease === live.lease && queueOf(lock) !== undefined))
}

/**
 * In etcd's elections and mutexes, each candidate names its key after its lease, and the oldest key of the directory
 * wins. Returns that directory, or undefined for other keys.
 */
export function queueOf({ key, lease }: Lock): string | undefined {
  const directory = key.slice(0, key.lastIndexOf('/') + 1)
  // Clients write the lease ID in hex or in decimal, and may pad it with zeros.
  const name = key.slice(directory.length).replace(/^0+/, '')
  return directory !== '' && [16, 10].some((base) => name === lease.toString(base)) ? directory : undefined
}

/** For each key that waits in a queue, the lock before it. */
function aheadInQueues(locks: readonly Lock[]): Map<string, Lock | undefined> {
  const oldestFirst = locks
    .filter((lock) => queueOf(lock) !== undefined)
    .toSorted((a, b) => a.createRevision - b.createRevision)
  const queues = Map.groupBy(oldestFirst, queueOf).values()
  return new Map(queues.flatMap((queue) => queue.values().map((lock, index) => [lock.key, queue[index - 1]] as const)))
}

/** The keys of `locks` that `others` lacks. */
export function keysWithout(locks: readonly Lock[], others: readonly Lock[]): string[] {
  const otherKeys = new Set(others.map(({ key }) => key))
  return locks.map(({ key }) => key).filter((key) => !otherKeys.has(key))
}

/**
 * Returns the keys and leases to remove from the data. All short leases end, because a client notices a restore only
 * through its lease. The locks that stay move to new leases, which nobody renews. Their IDs are derived from `seed`, as
 * all members need the same data.
 */
export function removalOf(stored: StoredLocks, recorded: RecordedLocks, seed: number): Removal {
  const staying = recordedLocks(stored, recorded)
  const keys = keysWithout(stored.locks, staying)
  const leases = new Set(stored.ttls.keys())
  // Only a record of etcd-deploy 1.2.0 lacks `current`. There, the locks that stay keep their leases.
  if (recorded.current === undefined) {
    for (const { lease } of staying) leases.delete(lease)
    return { keys, leases, moves: [] }
  }
  // The shift keeps the ID positive, as etcd stores it in an int64.
  const newId = (lease: bigint): bigint =>
    createHash('sha256').update(`${seed} ${lease}`).digest().readBigUInt64BE() >> 1n
  return { keys, leases, moves: staying.map((lock) => ({ lock, to: newId(lock.lease) })) }
}

/** Encodes which of the stored locks are in `staying`, for `RecordedLocks`. */
export function toBits({ locks }: StoredLocks, staying: readonly Lock[]): string {
  const stayingSet = new Set(staying)
  return BigInt(`0b0${locks.map((lock) => Number(stayingSet.has(lock))).join('')}`).toString(16)
}

/** The reverse of `toBits`: returns the locks that stay. */
export function recordedLocks({ locks }: StoredLocks, { current, kept = '0' }: RecordedLocks): Lock[] {
  const bits = BigInt(`0x${current ?? kept}`)
    .toString(2)
    .padStart(locks.length, '0')
  return locks.filter((_, index) => bits[index] === '1')
}
