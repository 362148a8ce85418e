import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { liveKeys } from '#etcd/snapshot/live-keys.ts'

test('counts keys that were put and not removed later', async () => {
  const change = fc.record({ put: fc.boolean(), key: fc.uint8Array({ minLength: 1, maxLength: 2, max: 3 }) })
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 60 }), (changes) => {
      const keys = liveKeys()
      const there = new Map<string, boolean>()
      for (const { put, key } of changes) {
        if (put) keys.put(Buffer.from(key))
        else keys.remove(Buffer.from(key))
        there.set(key.join(), put)
      }
      expect(keys.count()).toBe([...there.values()].filter((is) => is).length)
    }),
  )
})

test('returns no number once there were too many or too long keys, even if some are removed later', () => {
  for (const limits of [
    { keys: 3, bytes: 1000 },
    { keys: 1000, bytes: 6 },
  ]) {
    const keys = liveKeys(limits)
    for (const key of ['aa', 'bb', 'cc']) keys.put(Buffer.from(key))
    keys.put(Buffer.from('aa'))
    expect(keys.count()).toBe(3)
    keys.put(Buffer.from('dd'))
    keys.remove(Buffer.from('dd'))
    expect(keys.count()).toBeUndefined()
  }
})
