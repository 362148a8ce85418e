import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { Database, type Element } from './bbolt.ts'
import { Crc32c } from './crc32c.ts'
import { bucketsOf, compactedRevision, keyOf, mainRevision, shortText } from './snapshot-contents.ts'

export interface KeysHash {
  /** The value that `etcdctl endpoint hashkv` prints for a member with this data. */
  hash: number
  /** The version of the cluster that wrote the file, such as `3.6.0`. */
  clusterVersion: string | null
}

/**
 * Hashes all keys and values of a snapshot. etcd has no tool for this before 3.6, and that of 3.6 panics if a key has a
 * lease. etcd hashes all revisions after the last compaction, and of the earlier ones those that are the present value
 * of a key. Throws `BrokenDatabase`.
 */
export function keysHash(read: ReadBytes, sizeBytes: number): KeysHash {
  const each = (desired: string, take: (element: Element) => void): void => {
    const database = new Database(read, readMeta(read, sizeBytes))
    for (const { name, bucket } of bucketsOf(database)) if (name === desired) database.each(bucket, take)
  }
  const compacted = compactedRevision(read, sizeBytes)
  const present = new Map<string, number>()
  let place = 0
  if (compacted > 0)
    each('key', (element) => {
      if (isDeletion(element)) present.delete(nameIn(element))
      else present.set(nameIn(element), place)
      place++
      if (present.size > mostKeys) throw new BrokenDatabase('it has too many keys')
    })
  const kept = new Set(present.values())
  const hash = new Crc32c()
  hash.update(Buffer.from('key'))
  place = -1
  each('key', (element) => {
    place++
    const revision = mainRevision(element.key)
    // If no key is left, etcd skips nothing but the deletion at which it has compacted.
    if (revision <= compacted && kept.size > 0 && !kept.has(place)) return
    if (revision === compacted && isDeletion(element)) return
    hash.update(element.key)
    element.value((piece) => hash.update(piece))
  })
  let clusterVersion: string | null = null
  each('cluster', (element) => {
    if (element.key.toString() === 'clusterVersion') clusterVersion = shortText(element)
  })
  return { hash: hash.digest(), clusterVersion }
}

const mostKeys = 3_000_000

function isDeletion({ key }: Element): boolean {
  return key.length === 18
}

/** A restore raises the revision with an empty record, which etcd takes for a key without a name. */
function nameIn(element: Element): string {
  let name: string | undefined
  if (element.sizeBytes > 0) element.value((piece) => (name ??= keyOf(piece).toString('latin1')))
  return name ?? ''
}
