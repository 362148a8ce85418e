import { authPatch, readAuthStore } from '#etcd/snapshot/auth-store.ts'
import { readMeta } from '#etcd/snapshot/bbolt-meta.ts'
import { BboltDatabase } from '#etcd/snapshot/bbolt.ts'
import { bucketsOf, keyOfRevision, mainRevision } from '#etcd/snapshot/snapshot-contents.ts'
import { databaseFile, keyValue, revisionKey, type WrittenBucket } from '../../unit/etcd/bbolt-file.ts'
import { largeBytes, type Store } from './store.ts'
import type { Data, StoredList } from './world.ts'

// Commands read and patch databases themselves, so a store leaves a host as a real file of bbolt.

const files = new Map<string, Buffer>()

export function fileOf({ store, format, list }: Pick<Data, 'store' | 'format' | 'list'>): Buffer {
  const key = JSON.stringify([store, format, list])
  const file = files.get(key) ?? write(store, format, list ?? { members: [], removed: [] })
  files.set(key, file)
  return file
}

/** Reads a database or a snapshot. */
export function storeIn(file: Buffer): Store {
  const database = new BboltDatabase(readerOf(file), readMeta(readerOf(file), file.length))
  const keys: string[] = []
  const alarms: string[] = []
  let revision = 1
  let liveBytes = 0
  for (const { name, bucket } of bucketsOf(database))
    database.each(bucket, ({ key, sizeBytes, value }) => {
      if (name === 'alarm') alarms.push(key.toString())
      if (name === 'values') liveBytes = sizeBytes
      if (name !== 'key') return
      revision = mainRevision(key)
      if (sizeBytes > 0) value((record) => keys.push(keyOfRevision(record).toString()))
    })
  const auth = readAuthStore(readerOf(file), file.length)
  const users = Object.fromEntries(auth.users)
  const roles = [...auth.roles.keys()]
  return { keys, revision, liveBytes, historyBytes: 0, alarms, auth: { ...auth, users, roles } }
}

/** patch-database.sh */
export function patched(file: Buffer, patch: { head: Uint8Array; tail: Uint8Array; tailAt: number }): Buffer {
  const result = Buffer.concat([Buffer.concat([file], patch.tailAt), patch.tail])
  result.set(patch.head)
  return result
}

function write(
  { keys, revision, liveBytes, alarms, auth }: Store,
  format: string,
  { members, removed }: StoredList,
): Buffer {
  // Each write, addition and removal is an entry of the raft log.
  const index = Buffer.alloc(8)
  index.writeBigUInt64BE(BigInt(revision + members.length + 2 * removed.length))
  const nothing = Buffer.alloc(0)
  const writes: WrittenBucket['items'] = keys.map((key, index) => [revisionKey(index + 2), keyValue(key)])
  const buckets: Record<string, WrittenBucket['items']> = {
    alarm: alarms.toSorted().map((id) => [Buffer.from(id), nothing]),
    auth: [],
    authRoles: [],
    authUsers: [],
    cluster: [[Buffer.from('clusterVersion'), Buffer.from(`${format}.0`)]],
    // A restore raises the revision with an empty record.
    key: revision > keys.length + 1 ? [...writes, [revisionKey(revision), nothing]] : writes,
    lease: [],
    members: members
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
      .map(({ id, name, peerUrl, isLearner }) => [
        Buffer.from(id),
        Buffer.from(`{"id":${BigInt(`0x${id}`)},"peerURLs":["${peerUrl}"],"isLearner":${isLearner},"name":"${name}"}`),
      ]),
    members_removed: removed.toSorted().map((id) => [Buffer.from(id), Buffer.from('removed')]),
    meta: [[Buffer.from('consistent_index'), index]],
    // etcd has no such bucket. It gives the file its size.
    values: [[Buffer.from('all'), Buffer.alloc(Math.min(liveBytes, largeBytes))]],
  }
  const file = databaseFile({
    buckets: Object.entries(buckets).map(([name, items]) => ({
      name,
      items,
      as: name === 'values' ? 'leaf' : 'inline',
    })),
  })
  const users = new Map(Object.entries(auth.users))
  const roles = new Map(auth.roles.map((role) => [role, []]))
  return patched(file, authPatch(readerOf(file), file.length, { ...auth, users, roles }))
}

function readerOf(file: Buffer): (position: number, length: number) => Buffer {
  return (position, length) => file.subarray(position, position + length)
}
