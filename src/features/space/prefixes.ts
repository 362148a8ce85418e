import type { StoredRevision } from '#etcd/snapshot/snapshot-contents.ts'

type Counted = Pick<StoredRevision, 'key' | 'sizeBytes' | 'addedKeys'>

export interface PrefixJson {
  /** Bytes other than printable ASCII are written as `\xNN`. Empty for the rest, if there are too many prefixes. */
  prefix: string
  /** Keys that exist. Null if the snapshot has too many to count. */
  keys: number | null
  /** Stored revisions, including old values and deletions. */
  revisions: number
  /** The size of all these revisions. */
  sizeBytes: number
}

/** Sums revisions by the first two parts of their keys, such as `/registry/pods/`. */
export class Prefixes {
  /** `below` is dropped if it gets too many entries: then the second part is an ID, not a kind of keys. */
  readonly #tops = new Map<string, { sum: PrefixJson; below: Map<string, PrefixJson> | undefined }>()

  add = (revision: Counted): void => {
    const key = revision.key.toString('latin1', 0, 200)
    // Keys without a separator are often a word and a number.
    const [, first = key.replace(/(?<=.)\d.*/s, ''), second = ''] = /^(.[^/:]*[/:])([^/:]*[/:])?/s.exec(key) ?? []
    const name = this.#tops.has(first) || this.#tops.size < 10_000 ? first : ''
    const top = this.#tops.get(name) ?? {
      sum: empty(name),
      below: name === '' ? undefined : new Map<string, PrefixJson>(),
    }
    this.#tops.set(name, top)
    count(top.sum, revision)
    if (top.below === undefined) return
    const sum = top.below.get(second) ?? empty(first + second)
    count(sum, revision)
    if (top.below.set(second, sum).size > 500) top.below = undefined
  }

  largest(most: number): PrefixJson[] {
    return [...this.#tops.values()]
      .flatMap(({ sum, below }) => (below === undefined ? [sum] : [...below.values()]))
      .toSorted((a, b) => b.sizeBytes - a.sizeBytes)
      .slice(0, most)
  }
}

function empty(prefix: string): PrefixJson {
  const printable = prefix.replaceAll(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`)
  return { prefix: printable, keys: 0, revisions: 0, sizeBytes: 0 }
}

function count(sum: PrefixJson, { sizeBytes, addedKeys }: Counted): void {
  sum.revisions++
  sum.sizeBytes += sizeBytes
  sum.keys = sum.keys === null || addedKeys === undefined ? null : sum.keys + addedKeys
}
