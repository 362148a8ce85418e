import type { KeyEvent } from '#etcd/kv/model.ts'

/** TTLs in seconds, by the ID of the lease. */
export type Ttls = ReadonlyMap<bigint, number>

/**
 * Tracks which keys have which lease while events are replayed, in complete revisions. Names of keys are in Latin-1.
 */
export class LeaseUses {
  /** The first key of each lease, and its revision. */
  readonly first = new Map<bigint, { key: string; revision: number }>()
  readonly #leaseOf = new Map<string, bigint>()
  readonly #counts = new Map<bigint, number>()

  /**
   * Returns the revisions in which leases have ended. Such a revision deletes all keys of one lease, and changes
   * nothing else.
   */
  add(events: readonly KeyEvent[]): Map<bigint, number> {
    const ends = new Map<bigint, number>()
    // The lease of all keys that this revision has deleted so far, if it has done nothing else.
    let ending: bigint | undefined
    for (const [index, { type, key, lease, modRevision }] of events.entries()) {
      const name = key.toString('latin1')
      const before = this.#detach(name)
      if (lease !== 0n) this.#attach(name, lease, modRevision)
      const isFirstOfRevision = events[index - 1]?.modRevision !== modRevision
      ending = type === 'delete' && (isFirstOfRevision || ending === before) ? before : undefined
      if (ending !== undefined && !this.#counts.has(ending) && events[index + 1]?.modRevision !== modRevision)
        ends.set(ending, modRevision)
    }
    return ends
  }

  /** The keys that each lease has now. */
  keys(): Map<bigint, string[]> {
    const grouped = Map.groupBy(this.#leaseOf, ([, lease]) => lease)
    return new Map([...grouped].map(([lease, entries]) => [lease, entries.map(([name]) => name)]))
  }

  #attach(key: string, lease: bigint, revision: number): void {
    this.#leaseOf.set(key, lease)
    this.#counts.set(lease, (this.#counts.get(lease) ?? 0) + 1)
    if (!this.first.has(lease)) this.first.set(lease, { key, revision })
  }

  #detach(key: string): bigint | undefined {
    const lease = this.#leaseOf.get(key)
    if (lease === undefined) return undefined
    this.#leaseOf.delete(key)
    const remaining = (this.#counts.get(lease) ?? 1) - 1
    if (remaining === 0) this.#counts.delete(lease)
    else this.#counts.set(lease, remaining)
    return lease
  }
}

/** The TTL of a lease that no source knows, if no other lease under the same prefix can serve as an example. */
export const defaultTtlS = 60

/**
 * Returns a function that guesses the TTL of a key: the median of the examples in its directory. A directory further up
 * counts only if it has examples in several subdirectories. Otherwise a lock in `/app/locks/` would get the TTL of
 * `/app/sessions/`, and block a failover.
 */
export function ttlGuesser(examples: Iterable<{ key: string; ttlS: number }>): (key: string) => number | undefined {
  // For each directory: the TTLs below it, and up to two of its entries, which is enough to know that it has several.
  const under = new Map<string, { ttls: number[]; parts: Set<string>; medianS?: number | undefined }>()
  for (const { key, ttlS } of examples) {
    let part = key
    for (const prefix of prefixesOf(key)) {
      const known = under.get(prefix) ?? { ttls: [], parts: new Set() }
      under.set(prefix, known)
      known.ttls.push(ttlS)
      if (known.parts.size < 2) known.parts.add(part)
      part = prefix
    }
  }
  return (key) => {
    const known = prefixesOf(key)
      .map((prefix) => under.get(prefix))
      .find((each, depth) => each !== undefined && (depth === 0 || each.parts.size > 1))
    return known && (known.medianS ??= known.ttls.toSorted((a, b) => a - b)[(known.ttls.length - 1) >> 1])
  }
}

/** The parent directories of a key, the longest first, without `/`. For a key in no directory, its first word. */
export function prefixesOf(key: string): string[] {
  const start = key.slice(0, 256)
  const directories = [...start.matchAll(/(?<!^)\//g)].slice(0, 8).map(({ index }) => start.slice(0, index + 1))
  return directories.length > 0 ? directories.toReversed() : [/^\/?[a-z]+/i.exec(start)?.[0] ?? start]
}
