import { KeyMap } from '../kv/key-map.ts'
import { NumberMap } from '../kv/number-map.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { BboltDatabase, type BucketElement } from './bbolt.ts'
import { Crc32c } from './crc32c.ts'
import { bucketsOf, compactedRevision, keyOfRevision, mainRevision, versionInElement } from './snapshot-contents.ts'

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
  const each = (bucketName: string, take: (element: BucketElement) => void): void => {
    const database = new BboltDatabase(read, readMeta(read, sizeBytes))
    for (const { name, bucket } of bucketsOf(database)) if (name === bucketName) database.each(bucket, take)
  }
  const compacted = compactedRevision(read, sizeBytes)
  // For each key that exists, the index of its last record.
  const present = new KeyMap()
  let index = 0
  if (compacted > 0)
    each('key', (element) => {
      if (isDeletion(element)) present.delete(nameIn(element))
      else present.set(nameIn(element), index)
      index++
      if (present.size > maxKeys) throw new BrokenDatabase('it has too many keys')
    })
  const presentIndexes = new NumberMap()
  for (const presentIndex of present.byId.values()) presentIndexes.set(presentIndex, 1)
  const hash = new Crc32c()
  hash.update(Buffer.from('key'))
  index = -1
  each('key', (element) => {
    index++
    const revision = mainRevision(element.key)
    // Up to the compaction, etcd hashes only the records that are the present value of a key. If no key exists any
    // more, it hashes all records instead, except a deletion at the revision of the compaction.
    if (revision <= compacted && presentIndexes.size > 0 && !presentIndexes.has(index)) return
    if (revision === compacted && isDeletion(element)) return
    hash.update(element.key)
    element.value((piece) => hash.update(piece))
  })
  let clusterVersion: string | null = null
  each('cluster', (element) => {
    if (element.key.toString() === 'clusterVersion') clusterVersion = versionInElement(element)
  })
  return { hash: hash.digest(), clusterVersion }
}

const maxKeys = 3_000_000

/** etcd appends a `t` to the 17 bytes of a revision if the change is a deletion. */
function isDeletion({ key }: BucketElement): boolean {
  return key.length === 18
}

/** A restore raises the revision with an empty record, which etcd takes for a key without a name. */
function nameIn(element: BucketElement): Buffer {
  let name: Buffer | undefined
  if (element.sizeBytes > 0) element.value((piece) => (name ??= Buffer.from(keyOfRevision(piece))))
  return name ?? Buffer.alloc(0)
}
