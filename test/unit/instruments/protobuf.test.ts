import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { allBytesOf, bigintOf, bytesOf, decode, encode, numberOf } from '../../instruments/protobuf.ts'

// The example comes from protobuf's documentation: 08 96 01 is field 1 = 150, and 12 07 … is field 2 = "testing".
const documented = Buffer.from('089601120774657374696e67', 'hex')

test('encodes and decodes the documented example', () => {
  expect(encode([1, 150], [2, Buffer.from('testing')])).toEqual(documented)
  const fields = decode(documented)
  expect([numberOf(fields, 1), bytesOf(fields, 2).toString()]).toEqual([150, 'testing'])
})

test('keeps every 64-bit number, with unsigned IDs and signed revisions', async () => {
  const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })
  await fc.assert(
    fc.property(int64, (value) => {
      const fields = decode(encode([3, value]))
      expect(bigintOf(fields, 3)).toBe(BigInt.asUintN(64, value))
      expect(numberOf(fields, 3)).toBe(Number(value))
    }),
  )
})

test('supports a compact revision of -1, which a member returns before its first compaction', () => {
  expect(encode([3, -1]).toString('hex')).toBe('18ffffffffffffffffff01')
  expect(numberOf(decode(Buffer.from('18ffffffffffffffffff01', 'hex')), 3)).toBe(-1)
})

test('supports repeated, missing and omitted fields', () => {
  const fields = decode(encode([2, Buffer.from('a')], [2, Buffer.from('b')], [4, undefined], [5, false], [6, true]))
  expect(allBytesOf(fields, 2).map(String)).toEqual(['a', 'b'])
  expect([numberOf(fields, 4), fields.has(4), fields.has(5), numberOf(fields, 6)]).toEqual([0, false, true, 1])
  expect(bytesOf(fields, 9)).toHaveLength(0)
})
