import { createHash } from 'node:crypto'

import type { Lock, Removal } from '#etcd/snapshot/locks.ts'
import type { StoredLocks } from './stored.ts'

/** The decision in the operation record. It has no keys, because the record must stay small. */
export interface RecordedLocks {
  /** One bit for each lock in the data, in hex: 1 if the lock stays, under a new lease. */
  current?: string | undefined
  /**
   * The same bits in a record of 1.2.0, whose locks keep their leases. The name differs so that 1.2.0 cannot resume a
   * newer restore, and give the remaining members other data.
   */
  kept?: string | undefined
  /** The revision of the replaced cluster at which it had these locks. */
  presentAt?: number | undefined
  /** Without `presentAt`: the time of the data. */
  timeMs?: number | undefined
}

export interface Evidence {
  /** Keys of the present cluster. Undefined if it cannot be read. */
  present: readonly Lock[] | undefined
  /** Undefined if the time of the data is unknown. */
  ageMs: number | undefined
}

export function ageOf(timeMs: number | undefined): number | undefined {
  return timeMs === undefined ? undefined : Date.now() - timeMs
}

/** Returns the locks that stay until their holders have noticed the restore. */
export function currentLocks({ locks, ttls }: StoredLocks, { present, ageMs }: Evidence): Lock[] {
  if (present !== undefined) {
    const places = placesIn(present)
    return locks.filter((lock) => {
      const place = places.get(lock.key)
      // A candidate that has queued again would overtake the others with its old revision.
      return place !== undefined && hasSameHolder(lock, place.lock) && !overtakes(lock, place)
    })
  }
  // Data from the future has the time of a wrong clock.
  if (ageMs === undefined || ageMs < -1000) return []
  return locks.filter(({ lease }) => ageMs < 1000 * (ttls.get(lease) ?? 0))
}

/** A lock names its holder in its value, or by the lease at the end of its key. */
export function hasSameHolder(lock: Lock, now: Lock): boolean {
  return now.lease !== 0n && (lock.value === now.value || (lock.lease === now.lease && queueOf(lock) !== undefined))
}

/**
 * In etcd's elections and mutexes, each candidate names its key after its lease, and the oldest key of the directory
 * wins. Returns that directory, or undefined for other keys.
 */
export function queueOf({ key, lease }: Lock): string | undefined {
  const directory = key.slice(0, key.lastIndexOf('/') + 1)
  const name = key.slice(directory.length).replace(/^0+/, '')
  return directory !== '' && [16, 10].some((base) => name === lease.toString(base)) ? directory : undefined
}

interface Place {
  lock: Lock
  ahead: Lock | undefined
}

function placesIn(locks: readonly Lock[]): Map<string, Place> {
  const oldestFirst = locks.toSorted((a, b) => a.createRevision - b.createRevision)
  const queues = Map.groupBy(oldestFirst, (lock) => queueOf(lock) ?? lock)
  return new Map(
    [...queues.values()].flatMap((queue) => queue.map((lock, index) => [lock.key, { lock, ahead: queue[index - 1] }])),
  )
}

function overtakes({ createRevision }: Lock, { ahead }: Place): boolean {
  return ahead !== undefined && createRevision < ahead.createRevision
}

/** The keys of `locks` that `others` lacks. */
export function keysWithout(locks: readonly Lock[], others: readonly Lock[]): string[] {
  const known = new Set(others.map(({ key }) => key))
  return locks.map(({ key }) => key).filter((key) => !known.has(key))
}

/**
 * Ends all short leases, because a client notices a restore only through its lease. The current locks get leases that
 * nobody renews. Their IDs follow from `seed`, as all members need the same data.
 */
export function removalOf(stored: StoredLocks, recorded: RecordedLocks, seed: number): Removal {
  const staying = recordedLocks(stored, recorded)
  const [keys, leases] = [keysWithout(stored.locks, staying), new Set(stored.ttls.keys())]
  if (recorded.current === undefined) {
    for (const { lease } of staying) leases.delete(lease)
    return { keys, leases, moves: [] }
  }
  const newId = (lease: bigint): bigint =>
    createHash('sha256').update(`${seed} ${lease}`).digest().readBigUInt64BE() >> 1n
  return { keys, leases, moves: staying.map((lock) => ({ lock, to: newId(lock.lease) })) }
}

export function toBits({ locks }: StoredLocks, current: readonly Lock[]): string {
  const isCurrent = new Set(current)
  return BigInt(`0b0${locks.map((lock) => Number(isCurrent.has(lock))).join('')}`).toString(16)
}

export function recordedLocks({ locks }: StoredLocks, { current, kept = '0' }: RecordedLocks): Lock[] {
  const bits = BigInt(`0x${current ?? kept}`)
    .toString(2)
    .padStart(locks.length, '0')
  return locks.filter((_, index) => bits[index] === '1')
}
