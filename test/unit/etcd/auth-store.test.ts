import { expect, test } from 'vitest'

import { authPatch, readAuthStore, type AuthStore } from '#etcd/snapshot/auth-store.ts'
import { BrokenDatabase, type ReadBytes } from '#etcd/snapshot/bbolt-bytes.ts'
import { snapshotContents } from '#etcd/snapshot/snapshot-contents.ts'
import { databaseFile, keyValue, revisionKey } from './bbolt-file.ts'

const reading = (file: Buffer): [ReadBytes, number] => [(at, length) => file.subarray(at, at + length), file.length]

function database(format: object, users: [Buffer, Buffer][] = []): Buffer {
  return databaseFile({
    ...format,
    buckets: [
      { name: 'auth', as: 'inline', items: [] },
      { name: 'authRoles', as: 'inline', items: [] },
      { name: 'authUsers', as: 'leaf', items: users },
      { name: 'cluster', as: 'inline', items: [[Buffer.from('clusterVersion'), Buffer.from('3.5.0')]] },
      { name: 'key', as: 'leaf', items: [[revisionKey(7), keyValue('a', Buffer.alloc(50_000))]] },
    ],
  })
}

const store: AuthStore = {
  isOn: true,
  revision: 1_000_007,
  users: new Map(
    Array.from({ length: 300 }, (_, index) => [`üser${index}`, { roles: ['a', 'b'], hash: 'x'.repeat(60) }]),
  ),
  roles: new Map([['a', [{ access: 'write', key: Buffer.of(0, 255), end: Buffer.of() }]]]),
}

test.each([
  { pageSize: 4096, littleEndian: true },
  { pageSize: 65_536, littleEndian: false },
])('a patch replaces only the users, as soon as one meta page is written: %j', (format) => {
  const before = database(format)
  const { head, tail, tailAt } = authPatch(...reading(before), store)
  const file = Buffer.concat([before.subarray(0, tailAt), tail])
  expect(readAuthStore(...reading(file))).toEqual({ isOn: false, revision: 0, users: new Map(), roles: new Map() })
  head.copy(file, 0, 0, format.pageSize)
  expect(readAuthStore(...reading(file))).toEqual(store)
  expect(snapshotContents(...reading(file))).toMatchObject({ revision: 7, totalKeys: 1, clusterVersion: '3.5.0' })
})

test('a damaged user makes the users unknown, not absent', () => {
  const file = database({}, [[Buffer.from('a'), Buffer.of(0x12, 0x7f)]])
  expect(() => readAuthStore(...reading(file))).toThrow(BrokenDatabase)
})
