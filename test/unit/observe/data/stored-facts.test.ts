import { expect, test } from 'vitest'

import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { readInParts } from '#observe/data/read-pages.ts'
import { factsOf } from '#observe/data/stored-facts.ts'
import { databaseFile, keyValue, revisionKey } from '../../etcd/bbolt-file.ts'

const item = (key: string, value: Buffer | string): [Buffer, Buffer] => [Buffer.from(key), Buffer.from(value)]

test.each([
  { pageSize: 4096, littleEndian: true, as: 'inline' as const },
  { pageSize: 65_536, littleEndian: false, as: 'leaf' as const },
])('a few pages tell the release, the authentication and the compaction: %j', async ({ as, ...format }) => {
  const items = Array.from({ length: 100 }, (_, index): [Buffer, Buffer] => [
    revisionKey(index + 2),
    keyValue('a', Buffer.alloc(50_000)),
  ])
  const file = databaseFile({
    ...format,
    buckets: [
      { name: 'auth', as, items: [item('authEnabled', Buffer.from([1]))] },
      { name: 'cluster', as, items: [item('clusterVersion', '3.5.0')] },
      { name: 'key', as: 'branch', items },
      { name: 'meta', as, items: [item('scheduledCompactRev', revisionKey(90))] },
    ],
  })
  let fetched = 0
  const facts = await readInParts(factsOf, { sizeBytes: file.length }, (ranges) => {
    const bytes = Buffer.concat(ranges.map(({ position, length }) => file.subarray(position, position + length)))
    fetched += bytes.length
    return Promise.resolve(bytes)
  })
  expect(facts).toEqual({ totalSizeBytes: file.length, clusterVersion: '3.5.0', authEnabled: true, compacted: 90 })
  expect(fetched).toBeLessThan(file.length / 8)
})

test.each([0, 100_000])('a file of which %i zeros arrive is broken', async (length) => {
  const zeros = (): Promise<Uint8Array> => Promise.resolve(new Uint8Array(length))
  await expect(readInParts(factsOf, { sizeBytes: 2 ** 30 }, zeros)).rejects.toThrow(BrokenDatabase)
})
