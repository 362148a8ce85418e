import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { BboltDatabase, type BucketElement } from './bbolt.ts'
import { Crc32c } from './crc32c.ts'
import { liveKeys } from './live-keys.ts'

/** The same values as `etcdutl snapshot status` prints, and some more. */
export interface SnapshotContents {
  /** Revision of the newest change. */
  revision: number
  /** Number of keys that exist at this revision, as in etcdutl 3.6 and later. Null if there are too many to count. */
  totalKeys: number | null
  /**
   * The number of entries in all buckets, including old revisions and etcd's own records. Older versions of etcdutl
   * call this number "total keys".
   */
  records: number
  /** Size of the database, without the checksum at the end of the file. */
  totalSizeBytes: number
  /** CRC-32C of the names, keys and values of all buckets. */
  hash: number
  /** Version of the original cluster, such as `3.6.0`. Null if the snapshot does not contain it. */
  clusterVersion: string | null
  /** Authentication is enabled, so every request needs a user. */
  authEnabled: boolean
  /** Number of alarms. A restore activates them again. */
  alarms: number
}

/** One value or deletion of a key. */
export interface StoredRevision {
  /** The buffer is only valid during the call of `onRevision`. */
  key: Buffer
  sizeBytes: number
  /** 1 if it creates the key, -1 if it deletes it, else 0. Undefined if there are too many keys to count. */
  addedKeys: number | undefined
  isDeletion: boolean
  /** Reads the stored record, with key, revisions and value. */
  value: (take: (piece: Uint8Array) => void) => void
}

export type OnRevision = (revision: StoredRevision) => void

/**
 * Reads the whole bbolt database of a snapshot, and summarizes it. Calls `onRevision` for each stored change of a key.
 * `sizeBytes` does not include the checksum at the end of the file. Throws `BrokenDatabase` if it is invalid.
 */
export function snapshotContents(
  read: ReadBytes,
  sizeBytes: number,
  onRevision?: OnRevision,
  keys = liveKeys(),
): SnapshotContents {
  const meta = readMeta(read, sizeBytes)
  const database = new BboltDatabase(read, meta)
  const hash = new Crc32c()
  let records = 0
  let revision: number | undefined
  let clusterVersion: string | null = null
  let authEnabled = false
  let alarms = 0
  for (const { name, bucket } of bucketsOf(database)) {
    hash.update(Buffer.from(name, 'latin1'))
    const holdsRevisions = name === revisionsBucket
    if (holdsRevisions) revision = 0
    database.each(bucket, (element) => {
      if (element.isBucket) throw new BrokenDatabase('it has a bucket within a bucket, which etcd never makes')
      // In the bucket of revisions, `element.key` is the revision. The key that clients see is inside the value.
      let key: Buffer | undefined
      hash.update(element.key)
      element.value((piece) => {
        hash.update(piece)
        if (holdsRevisions) key ??= keyOfRevision(piece)
      })
      records++
      if (holdsRevisions) {
        revision = mainRevision(element.key)
        // `snapshot restore --bump-revision` writes an empty revision without a key, to raise the revision number.
        if (element.sizeBytes === 0) return
        key ??= throwInvalidValue()
        const countBefore = keys.count() ?? 0
        const isDeletion = element.key.length === deletionKeyBytes
        if (isDeletion) keys.remove(key)
        else keys.put(key)
        const countAfter = keys.count()
        onRevision?.({
          key,
          sizeBytes: element.sizeBytes,
          addedKeys: countAfter === undefined ? undefined : countAfter - countBefore,
          isDeletion,
          value: (take) => element.value(take),
        })
      } else if (name === 'alarm') alarms++
      else if (name === 'auth' && element.key.toString() === 'authEnabled')
        element.value((piece) => (authEnabled = piece[0] === 1))
      else if (name === 'cluster' && element.key.toString() === 'clusterVersion')
        clusterVersion = versionInElement(element)
    })
  }
  if (revision === undefined) throw new BrokenDatabase('it is a database, but not from etcd: it has no bucket `key`')
  const totalSizeBytes = meta.pages * meta.pageSize
  return {
    revision,
    totalKeys: keys.count() ?? null,
    records,
    totalSizeBytes,
    hash: hash.digest(),
    clusterVersion,
    authEnabled,
    alarms,
  }
}

/**
 * Returns the revision up to which the history was compacted. It is higher than the newest remaining change if the
 * compaction has removed the last deletions.
 */
export function compactedRevision(read: ReadBytes, sizeBytes: number): number {
  const database = new BboltDatabase(read, readMeta(read, sizeBytes))
  const meta = bucketsOf(database).find(({ name }) => name === 'meta')
  let revision = 0
  if (meta !== undefined)
    database.each(meta.bucket, (element) => {
      if (element.key.toString() === 'scheduledCompactRev')
        element.value((piece) => (revision = mainRevision(Buffer.from(piece))))
    })
  return revision
}

/** The bucket with all revisions of all keys. */
const revisionsBucket = 'key'
/** The revision of a deletion ends with a `t`, so it is one byte longer. */
const deletionKeyBytes = 18
/** Limits far above those of etcd's own buckets. A database that exceeds one is not from etcd. */
const maxBuckets = 1000
const longestName = 255

export function bucketsOf(database: BboltDatabase): { name: string; bucket: ReturnType<BboltDatabase['root']> }[] {
  const buckets: { name: string; bucket: ReturnType<BboltDatabase['root']> }[] = []
  database.each(database.root(), (element) => {
    if (!element.isBucket || element.key.length > longestName || buckets.length >= maxBuckets)
      throw new BrokenDatabase('it is a database, but not from etcd: it has other buckets')
    buckets.push({ name: element.key.toString('latin1'), bucket: element.bucket() })
  })
  return buckets
}

/** Reads the key of a revision: the first field of etcd's KeyValue, a protobuf message. */
export function keyOfRevision(value: Uint8Array): Buffer {
  let length = 0
  let offset = 1
  // The field's tag is followed by the key's length, as a varint of at most four bytes.
  for (let shift = 0; value[0] === keyTag && shift < 28; shift += 7) {
    const byte = value[offset++] ?? 0
    length += (byte & 0x7f) * 2 ** shift
    if (byte < 0x80) break
  }
  if (length === 0 || offset + length > value.length) return throwInvalidValue()
  return Buffer.from(value.buffer, value.byteOffset + offset, length)
}

function throwInvalidValue(): never {
  throw new BrokenDatabase('it has a value that etcd never writes')
}

/** Protobuf's tag for a byte string in field 1. */
const keyTag = 0x0a

/** A revision has eight bytes for its number, `_`, eight bytes for the change within it, and `t` for a deletion. */
export function mainRevision(key: Buffer): number {
  const revision = key.length >= 17 && key.length <= 18 && key[8] === 0x5f ? Number(key.readBigUInt64BE(0)) : Number.NaN
  if (Number.isSafeInteger(revision)) return revision
  throw new BrokenDatabase('it has a revision in an invalid form')
}

/** Returns the element's value if it is a version such as `3.6.0`. */
export function versionInElement(element: BucketElement): string | null {
  if (element.sizeBytes > 20) return null
  const pieces: Buffer[] = []
  element.value((piece) => pieces.push(Buffer.from(piece)))
  const text = Buffer.concat(pieces).toString()
  return /^\d+\.\d+\.\d+$/.test(text) ? text : null
}
