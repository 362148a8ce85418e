import { crc32 } from 'node:zlib'

import { expect, test } from 'vitest'

import { keyChanges, LiveSum } from '#etcd/snapshot/live-sum.ts'

/** `a=1` puts a key, `a` deletes it. */
function liveOf(...history: string[]): LiveSum {
  const live = new LiveSum()
  for (const text of history)
    live.add({
      key: Buffer.from(text.slice(0, 1)),
      sizeBytes: text.length,
      addedKeys: 0,
      isDeletion: !text.includes('='),
      sum: crc32(text),
    })
  return live
}

const sumOf = (...history: string[]): number | undefined => liveOf(...history).sum

test('the sum depends on the present values, and not on the history', () => {
  expect(sumOf('a=1', 'c=1', 'b=1', 'a=2', 'c')).toBe(sumOf('b=1', 'a=2'))
  expect(sumOf('b=1', 'a=3')).not.toBe(sumOf('b=1', 'a=2'))
})

test('counts the keys that a restore loses, reverts and brings back', () => {
  const saved = ['a=1', 'b=1', 'c=1', 'd=1', 'e=1']
  const present = liveOf(...saved, 'b=2', 'c', 'd', 'e', 'f=1', 'g=1', 'h=1', 'h')
  expect(keyChanges(present, liveOf(...saved))).toEqual({ lost: 2, reverted: 1, returning: 3 })
})
