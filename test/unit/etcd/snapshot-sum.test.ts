import { createHash, randomBytes } from 'node:crypto'

import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { snapshotSum } from '#etcd/snapshot/snapshot-sum.ts'

/** A snapshot as etcd sends it: pages, then the checksum. */
function snapshot(pages: number): Buffer {
  const data = randomBytes(pages * 4096)
  return Buffer.concat([data, createHash('sha256').update(data).digest()])
}

function judged(bytes: Buffer, cuts: readonly number[] = []) {
  const sizes = [...cuts.map((cut) => cut % (bytes.length + 1)).toSorted((a, b) => a - b), bytes.length]
  return snapshotSum((buffer, position) => void bytes.copy(buffer, 0, position), sizes)
}

test('a valid snapshot is accepted however it grows, with the SHA-256 of the file', async () => {
  const whole = snapshot(3)
  const sha256 = createHash('sha256').update(whole).digest('hex')
  const sha256WithSum = createHash('sha256').update(whole).update(sha256, 'hex').digest('hex')
  await fc.assert(
    fc.property(fc.array(fc.nat(whole.length), { maxLength: 40 }), (cuts) => {
      expect(judged(whole, cuts)).toEqual({ sha256, sha256WithSum, sizeBytes: whole.length })
    }),
  )
})

test('one changed bit is found anywhere', async () => {
  const whole = snapshot(1)
  await fc.assert(
    fc.property(fc.nat(whole.length - 1), fc.integer({ min: 0, max: 7 }), (at, bit) => {
      const broken = Buffer.from(whole)
      broken.writeUInt8(broken.readUInt8(at) ^ (1 << bit), at)
      expect(judged(broken)).toHaveProperty('broken')
    }),
  )
})

test.each([0, 31, 32, 512, 4096, 2 * 4096 + 31])('a snapshot with only %i bytes is rejected', (length) => {
  expect(judged(snapshot(2).subarray(0, length))).toHaveProperty('broken')
})

test('an incomplete snapshot with a valid size is rejected because of its checksum', () => {
  expect(judged(snapshot(2).subarray(0, 4096 + 32))).toHaveProperty('broken')
})
