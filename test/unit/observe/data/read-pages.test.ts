import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { encodeProtobuf } from '#etcd/kv/protobuf.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { DatabaseWriter } from '#etcd/snapshot/bbolt-writer.ts'
import { storedTtls } from '#etcd/snapshot/locks.ts'
import { readInParts } from '#observe/data/read-pages.ts'
import { temporaryFolder } from '../../pki/openssl.ts'

function databaseWith(leases: number, pageSize: number): Buffer {
  const path = join(temporaryFolder(), 'db')
  const descriptor = openSync(path, 'w')
  const writer = new DatabaseWriter(descriptor, { pageSize, littleEndian: true })
  writer.bucket('lease', (add) => {
    for (let id = 1; id <= leases; id++) {
      const key = Buffer.alloc(8)
      key.writeBigInt64BE(BigInt(id))
      // oxfmt-ignore
      add(key, encodeProtobuf([[1, id], [2, 60]]))
    }
  })
  writer.finish()
  closeSync(descriptor)
  return readFileSync(path)
}

async function readLeases(file: Buffer, maxBytes?: number): Promise<{ leases: number; rounds: number }> {
  let rounds = 0
  const ttls = await readInParts(storedTtls, { sizeBytes: file.length, ...(maxBytes && { maxBytes }) }, (ranges) => {
    rounds++
    return Promise.resolve(
      Buffer.concat(ranges.map(({ position, length }) => file.subarray(position, position + length))),
    )
  })
  return { leases: ttls.size, rounds }
}

test.each([1024, 4096, 65_536])('40,000 leases in pages of %i bytes need only a few rounds', async (pageSize) => {
  const { leases, rounds } = await readLeases(databaseWith(40_000, pageSize))
  expect(leases).toBe(40_000)
  expect(rounds).toBeLessThan(12)
})

test('a reading ends at its limit', async () => {
  await expect(readLeases(databaseWith(10_000, 4096), 200_000)).rejects.toThrow(BrokenDatabase)
})
