import type { SummedRevision } from './snapshot-status.ts'

/**
 * A checksum of the keys that exist in a snapshot, and of their values. Pass all revisions of the snapshot to `add`, in
 * their order. Unlike etcd's hashes, the result does not depend on compactions.
 */
export class LiveSum {
  #sums: Map<string, number> | undefined = new Map()

  add = ({ key, addedKeys, isDeletion, sum }: SummedRevision): void => {
    // Give up if there are too many keys. `addedKeys` is undefined once the reader of the snapshot has given up too.
    if (addedKeys === undefined || (this.#sums?.size ?? 0) > maxKeys) this.#sums = undefined
    if (this.#sums === undefined) return
    const name = key.toString('latin1')
    if (isDeletion) this.#sums.delete(name)
    else this.#sums.set(name, sum)
  }

  remove(keys: readonly string[]): void {
    for (const key of keys) this.#sums?.delete(key)
  }

  /** The checksum of each key. Undefined if the keys do not fit into memory. */
  get sums(): ReadonlyMap<string, number> | undefined {
    return this.#sums
  }

  /** Undefined if the keys do not fit into memory. */
  get sum(): number | undefined {
    return this.#sums && [...this.#sums.values()].reduce((all, each) => (all + each) >>> 0, 0)
  }
}

/**
 * Counts the keys that change if `restored` replaces `present`: those that vanish (`lost`), change back (`reverted`),
 * or exist again (`returning`). Returns undefined if the keys do not fit in memory.
 */
export function keyChanges(
  { sums: present }: LiveSum,
  { sums: restored }: LiveSum,
): { lost: number; reverted: number; returning: number } | undefined {
  if (present === undefined || restored === undefined) return undefined
  let lost = 0
  let reverted = 0
  for (const [key, sum] of present) {
    if (!restored.has(key)) lost++
    else if (restored.get(key) !== sum) reverted++
  }
  return { lost, reverted, returning: restored.size - (present.size - lost) }
}

const maxKeys = 2_000_000
