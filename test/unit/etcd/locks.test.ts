import { expect, test } from 'vitest'

import type { KeyEvent } from '#etcd/kv/model.ts'
import { encodeProtobuf } from '#etcd/kv/protobuf.ts'
import { authPatch, readAuthStore } from '#etcd/snapshot/auth-store.ts'
import type { ReadBytes } from '#etcd/snapshot/bbolt-bytes.ts'
import { combinePatches, type DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import { DatabaseWriter } from '#etcd/snapshot/bbolt-writer.ts'
import { changeRecords, eachChange, revisionKey } from '#etcd/snapshot/changes.ts'
import { changesAfter, removalPatch, shortLeases, storedLocks, storedRevision } from '#etcd/snapshot/locks.ts'
import { snapshotContents } from '#etcd/snapshot/snapshot-contents.ts'

const reading = (file: Buffer): [ReadBytes, number] => [(at, length) => file.subarray(at, at + length), file.length]

/** A key, and its lease or its deletion. The ID of a lease is also its TTL. */
type Write = [key: string, lease: number | 'delete']

function database(writes: readonly Write[], { bumpedTo = 0 } = {}): Buffer {
  const events = writes.map(([key, lease], index): KeyEvent => {
    const rest = { value: Buffer.from(`v${index}`), createRevision: 1, modRevision: index + 1, version: 1 }
    return {
      ...rest,
      key: Buffer.from(key),
      ...(lease === 'delete' ? { type: lease, lease: 0n } : { type: 'put', lease: BigInt(lease) }),
    }
  })
  const pages: [Buffer, number][] = []
  const writer = new DatabaseWriter((page, at) => pages.push([page, at]), { pageSize: 512, littleEndian: true })
  for (const name of ['auth', 'authRoles', 'authUsers']) writer.bucket(name, () => {})
  writer.bucket('key', (add) => {
    eachChange(...reading(changeRecords(events)), add)
    if (bumpedTo > 0) add(revisionKey(bumpedTo), Buffer.of())
  })
  writer.bucket('lease', (add) => {
    // oxfmt-ignore
    for (const ttlS of [30, 300, 301]) add(Buffer.of(0, 0, 0, 0, 0, 0, ttlS >> 8, ttlS), encodeProtobuf([[1, ttlS], [2, ttlS]]))
  })
  const file = Buffer.alloc(writer.finish())
  for (const [page, at] of pages) page.copy(file, at)
  return file
}

function patched(file: Buffer, patch: DatabasePatch | undefined): Buffer {
  if (patch === undefined) throw new Error('there is no patch')
  return Buffer.concat([patch.head, file.subarray(patch.head.length, patch.tailAt), patch.tail])
}

const keysIn = (file: Buffer): string[] => storedLocks(...reading(file)).map(({ key }) => key)
const many = (count: number): Write[] => Array.from({ length: count }, (_, index) => [`key${index}`, 30])

test('a lock is a key whose last write has a lease of up to five minutes', () => {
  // oxfmt-ignore
  const file = database([['a', 30], ['b', 300], ['data', 301], ['gone', 30], ['plain', 30], ['gone', 'delete'], ['plain', 0], ['a', 300]])
  expect(storedLocks(...reading(file))).toEqual([
    { key: 'a', value: 'v7', lease: 300n, createRevision: 1, version: 1 },
    { key: 'b', value: 'v1', lease: 300n, createRevision: 1, version: 1 },
  ])
})

test.each([1, 2, 9, 140, 3000])('a patch deletes all but one of %i locks, and only once', (count) => {
  const before = database([['kept', 300], ...many(count)])
  const removal = { keys: many(count).map(([key]) => key), leases: new Set([30n]), moves: [] }
  const after = patched(before, removalPatch(...reading(before), removal))
  expect(snapshotContents(...reading(after))).toMatchObject({ totalKeys: 1, revision: count + 2 })
  expect([keysIn(after), [...shortLeases(...reading(after)).keys()]]).toEqual([['kept'], [300n]])
  expect(removalPatch(...reading(after), removal)).toBeUndefined()
})

test('a patch moves locks to a new lease of the same TTL, and only once', () => {
  const before = database(many(2))
  const locks = storedLocks(...reading(before))
  const removal = { keys: [], leases: new Set([30n, 300n]), moves: locks.map((lock) => ({ lock, to: 7n })) }
  const after = patched(before, removalPatch(...reading(before), removal))
  expect(shortLeases(...reading(after))).toEqual(new Map([[7n, 30]]))
  expect(storedLocks(...reading(after))).toMatchObject(
    locks.map(({ key, value }) => ({ key, value, lease: 7n, createRevision: 1, version: 2 })),
  )
  expect(removalPatch(...reading(after), removal)).toBeUndefined()
})

test('in restored data, the deletions get the raised revision, so that no revision has the locks', () => {
  const before = database(many(20), { bumpedTo: 1e9 })
  const after = patched(before, removalPatch(...reading(before), { keys: ['key3'], leases: new Set(), moves: [] }))
  expect([storedRevision(...reading(after)), keysIn(after).length]).toEqual([1e9, 19])
})

test('one patch replaces the users and deletes the locks', () => {
  const before = database(many(50))
  const [read, sizeBytes] = reading(before)
  const users = authPatch(read, sizeBytes, { isOn: true, revision: 7, users: new Map(), roles: new Map() })
  const removal = { keys: ['key0'], leases: new Set<bigint>(), moves: [] }
  const after = patched(
    before,
    combinePatches(users, { read, sizeBytes }, (...pages) => removalPatch(...pages, removal)),
  )
  expect([readAuthStore(...reading(after)).isOn, keysIn(after).length]).toEqual([true, 49])
})

test('the last writes are read without the earlier pages', () => {
  const [read, sizeBytes] = reading(database([...many(3000), ['key1', 'delete'], ['key2', 300]]))
  let reads = 0
  const changes = changesAfter((...range) => (reads++, read(...range)), sizeBytes, 3000)
  expect(changes.map(({ key, lease }) => [key, lease])).toEqual([
    ['key1', 0n],
    ['key2', 300n],
  ])
  expect(reads).toBeLessThan(30)
})
