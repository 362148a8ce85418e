import { DeployError } from '#base/errors.ts'
import type { TimeMark } from '#etcd/moment.ts'
import { readLeasedKeys, readLeaseTtls } from '#etcd/snapshot/continued-file.ts'
import { maxLockTtlS } from '#etcd/snapshot/locks.ts'
import { defaultTtlS, prefixesOf, ttlGuesser, type LeaseUses, type Ttls } from './leases.ts'
import type { Journal } from './read/journal.ts'
import { reachFrom } from './read/spans.ts'

/** A place besides the journal that may know the TTLs of some leases. */
export interface TtlSource {
  /** Set if its data ends with this revision. */
  revision?: number | undefined
  read(ids: readonly bigint[]): Promise<Ttls>
}

export interface TtlSources {
  /** The running cluster, which still knows the leases that have not ended. */
  running?: TtlSource
  /** Further sources, which are asked last. */
  stored?: readonly TtlSource[]
  /**
   * The revision of the next backup. The search in the journal ends there, because that backup is the better source.
   */
  until?: number | undefined
}

export interface TtlSearch {
  /**
   * The verified snapshot on which the replay starts, its revision, and a time at which the cluster had that revision.
   */
  base: { file: string; revision: number; timeMs?: number }
  journal: Journal
  /** The revision to restore, which is later than that of `base`. */
  revision: number
  sources?: TtlSources
  signal: AbortSignal
}

/** The keys under one prefix whose leases have a guessed TTL. */
export interface Guess {
  prefix: string
  keys: number
  leastS: number
  mostS: number
  /** The keys, in Latin-1, whose guessed TTL is so short that a restore treats them as locks. */
  locks: string[]
}

/**
 * A restore replays the journal, the saved log of writes, onto a backup. The journal's events have only the ID of a
 * lease, so this finds the TTL of each lease that the changed keys have afterwards (`uses`). `recorded` has the TTLs
 * that the replay has come across. Each further source is read only if a TTL is still missing, the cheapest first. What
 * no source knows is guessed.
 */
export async function findTtls(
  search: TtlSearch,
  uses: LeaseUses,
  recorded: Ttls,
): Promise<{ ttls: Ttls; guesses: Guess[] }> {
  const { base, journal, signal } = search
  const { running, stored = [], until = Infinity } = search.sources ?? {}
  const keysByLease = uses.keys()
  const knownTtls = new Map<bigint, number>()
  const idsWithoutTtl = new Set(keysByLease.keys())
  const learn = (ttls: Iterable<readonly [bigint, number]>): void => {
    for (const [id, ttlS] of ttls) {
      if (knownTtls.has(id) || !(ttlS >= 1 && ttlS <= maxTtlS)) continue
      knownTtls.set(id, ttlS)
      idsWithoutTtl.delete(id)
    }
  }
  const askSource = async (source: TtlSource): Promise<void> => {
    // A source cannot know a lease that was first used after its data ends.
    const ids = [...idsWithoutTtl].filter((id) => firstUse(uses, id) <= (source.revision ?? Infinity))
    if (ids.length > 0) learn(await source.read(ids))
  }
  // Prefer the journal's TTLs to the backup's, because a lease ID may have been granted again with another TTL.
  learn(recorded)
  if (idsWithoutTtl.size > 0) learn(await readLeaseTtls(base.file, signal))
  if (running !== undefined) await askSource(running)
  if (idsWithoutTtl.size > 0)
    for await (const ttls of journal.leases({ from: base.revision + 1, to: until })) {
      learn(ttls.filter(([id]) => uses.first.has(id)))
      if (idsWithoutTtl.size === 0) break
    }
  for (const source of stored) await askSource(source)

  const keysWithoutTtl = new Map([...keysByLease].filter(([id]) => idsWithoutTtl.has(id)))
  const guessedTtls =
    keysWithoutTtl.size === 0 ? new Map<bigint, number>() : await guessTtls(search, uses, knownTtls, keysWithoutTtl)
  const ttlOf = (id: bigint): number => knownTtls.get(id) ?? guessedTtls.get(id) ?? defaultTtlS
  return {
    ttls: new Map([...keysByLease.keys()].map((id) => [id, ttlOf(id)])),
    guesses: byPrefix(keysWithoutTtl, ttlOf),
  }
}

/** The longest TTL that etcd grants. */
const maxTtlS = 9_000_000_000

type KeysOfLeases = ReadonlyMap<bigint, readonly string[]>

/**
 * Guesses each TTL from the known leases of keys with the same prefix, and shortens it if the journal shows that the
 * lease ended sooner.
 */
async function guessTtls(search: TtlSearch, uses: LeaseUses, known: Ttls, unknown: KeysOfLeases): Promise<Ttls> {
  const examples = await readLeasedKeys(search.base.file, search.signal)
  for (const [id, { key }] of uses.first) examples.set(id, key)
  const guessFor = ttlGuesser(
    [...examples].flatMap(([id, key]) => (known.has(id) ? [{ key, ttlS: known.get(id) ?? 0 }] : [])),
  )
  const guessed = new Map<bigint, number>()
  for (const [id, names] of unknown)
    guessed.set(id, highest(names.flatMap((name) => guessFor(name) ?? [])) || defaultTtlS)
  for (const [id, lifeS] of await readLifetimes(search, uses, guessed))
    guessed.set(id, Math.min(lifeS, guessed.get(id) ?? lifeS))
  return guessed
}

/**
 * Reads the journal beyond the restored revision. For each lease with a guessed TTL that ends there, returns an upper
 * bound of its lifetime in seconds.
 */
async function readLifetimes(
  { base, journal, revision, sources }: TtlSearch,
  uses: LeaseUses,
  guessed: Ttls,
): Promise<Ttls> {
  const lastReadable = Math.min(reachFrom(journal.spans, revision), sources?.until ?? Infinity)
  const marks: TimeMark[] = [...(await journal.marks({ from: base.revision + 1, to: lastReadable }))]
  if (base.timeMs !== undefined) marks.push({ revision: base.revision, timeMs: base.timeMs })
  marks.sort((a, b) => a.revision - b.revision || a.timeMs - b.timeMs)
  const markAtOrAfter = (wanted: number): TimeMark | undefined => marks.find((mark) => mark.revision >= wanted)
  // Stop reading after the longest guessed TTL, because a longer lifetime would not change any guess.
  const horizonMs = (markAtOrAfter(revision)?.timeMs ?? Infinity) + 1000 * highest([...guessed.values()])
  const to = Math.min(lastReadable, marks.find(({ timeMs }) => timeMs > horizonMs)?.revision ?? lastReadable)
  const lifetimes = new Map<bigint, number>()
  try {
    for await (const events of journal.events(revision + 1, to)) {
      for (const [id, end] of uses.add(events)) {
        if (!guessed.has(id) || lifetimes.has(id)) continue
        const markBeforeFirstUse = marks.findLast((mark) => mark.revision < firstUse(uses, id))
        const lifeMs = (markAtOrAfter(end)?.timeMs ?? Infinity) - (markBeforeFirstUse?.timeMs ?? -Infinity)
        // If differing clocks give no positive lifetime, do not shorten the lease.
        lifetimes.set(id, lifeMs > 0 ? Math.ceil(lifeMs / 1000) : Infinity)
      }
      if (lifetimes.size === guessed.size) break
    }
  } catch (error) {
    // A gap only ends the search. The remaining guesses stay as they are.
    if (!(error instanceof DeployError) || error.code !== 'journal-gap') throw error
  }
  return lifetimes
}

/** The prefix with the most keys comes first. */
function byPrefix(unknown: KeysOfLeases, ttlOf: (id: bigint) => number): Guess[] {
  const guesses = new Map<string, Guess>()
  for (const [id, names] of unknown)
    for (const name of names) {
      const prefix = Buffer.from(prefixesOf(name)[0] ?? '', 'latin1').toString()
      const ttlS = ttlOf(id)
      const { keys = 0, leastS = ttlS, mostS = ttlS, locks = [] } = guesses.get(prefix) ?? {}
      if (ttlS <= maxLockTtlS) locks.push(name)
      guesses.set(prefix, {
        prefix,
        keys: keys + 1,
        leastS: Math.min(leastS, ttlS),
        mostS: Math.max(mostS, ttlS),
        locks,
      })
    }
  return [...guesses.values()].toSorted((a, b) => b.keys - a.keys)
}

function firstUse(uses: LeaseUses, id: bigint): number {
  return uses.first.get(id)?.revision ?? 0
}

function highest(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => Math.max(a, b), 0)
}
