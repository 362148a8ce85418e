import type { StoredRevision } from '#etcd/snapshot/snapshot-contents.ts'

/** One stored version of a key. `addedKeys` is 1 if it creates the key, -1 if it deletes it, and otherwise 0. */
type Counted = Pick<StoredRevision, 'key' | 'sizeBytes' | 'addedKeys'>

/** The totals of all keys that begin with one prefix. */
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

/** A prefix in the tree of keys. `below` is dropped if it gets too many entries, since the next part is then an ID. */
interface Directory {
  sum: PrefixJson
  below: Map<string, Directory> | undefined
}

/**
 * Sums revisions by the first two parts of their keys, such as `/registry/pods/`. If the second part has a dot, like
 * an API group of Kubernetes, the third part counts too.
 */
export class Prefixes {
  readonly #tops = new Map<string, Directory>()

  add = (revision: Counted): void => {
    const key = revision.key.toString('latin1', 0, maxPrefixBytes)
    // A part ends with `/` or `:`. A key without these is often a word and a number, so it is cut before its first
    // digit.
    const [, first = key.replace(/(?<=.)\d.*/s, ''), second = '', third = ''] =
      /^(.[^/:]*[/:])([^/:]*[/:])?([^/:]*[/:])?/s.exec(key) ?? []
    const name = this.#tops.has(first) || this.#tops.size < maxTopPrefixes ? first : ''
    const deeper = name === '' ? [] : [name + second, ...(second.includes('.') ? [name + second + third] : [])]
    let parent = entryOf(this.#tops, name)
    count(parent.sum, revision)
    for (const prefix of deeper) {
      if (parent.below === undefined) return
      const directory = entryOf(parent.below, prefix)
      count(directory.sum, revision)
      if (parent.below.size > maxChildren) parent.below = undefined
      parent = directory
    }
  }

  largest(limit: number): PrefixJson[] {
    const leaves = ({ sum, below }: Directory): PrefixJson[] =>
      below?.size ? [...below.values()].flatMap(leaves) : [sum]
    return [...this.#tops.values()]
      .flatMap(leaves)
      .toSorted((a, b) => b.sizeBytes - a.sizeBytes)
      .slice(0, limit)
  }
}

const maxPrefixBytes = 200
/** Further keys are summed under the empty prefix. */
const maxTopPrefixes = 10_000
const maxChildren = 500

function entryOf(directories: Map<string, Directory>, prefix: string): Directory {
  return directories.getOrInsertComputed(prefix, () => ({ sum: empty(prefix), below: new Map() }))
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
