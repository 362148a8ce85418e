import { expect, test } from 'vitest'

import { readLogIds } from '#etcd/log-ids.ts'

/** The first bytes of a log that etcd 3.6.18 wrote. */
const log = Buffer.from(
  `04000000000000840804100000000000 1f000000000000810801 10d3bbf6f407 1a15 089fe593a2c6a39ba4a701 10c0ec86a28 2b9c2e93d 00
   0e00000000000082080510d5dede910d1a04080010000000`.replaceAll(/\s/g, ''),
  'hex',
)

test('a log contains the IDs of its cluster and member', () => {
  expect(readLogIds(log)).toEqual({ clusterId: '3dd309c82441b640', memberId: 'a7486d1c6444f29f' })
})

test.each<[string, Buffer]>([
  ['an empty file', Buffer.alloc(0)],
  ['a file that was allocated and never written', Buffer.alloc(256)],
  ['a file that ends within the metadata', log.subarray(0, 40)],
  ['a file of another kind', Buffer.from('# Managed by etcd-deploy for cluster c; changes made here are drift')],
])('%s names none', (_, bytes) => {
  expect(readLogIds(bytes)).toBeUndefined()
})
