import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { KeyIds } from '#etcd/kv/key-ids.ts'
import { KeyMap } from '#etcd/kv/key-map.ts'

const anyKey = fc.array(fc.constantFrom(0, 1, 0x80, 0xff), { maxLength: 3 }).map((bytes) => Buffer.from(bytes))

test('a KeyMap behaves like a Map', async () => {
  const change = fc.record({
    key: anyKey,
    value: fc.option(fc.constantFrom(0, 254, 255, 2 ** 32 - 2, 2 ** 32 - 1, 2 ** 52), { nil: undefined }),
  })
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 100 }), (changes) => {
      const [map, model] = [new KeyMap(), new Map<string, number>()]
      for (const { key, value } of changes) {
        expect(map.get(key)).toBe(model.get(key.toHex()))
        if (value === undefined) void [map.delete(key), model.delete(key.toHex())]
        else void [map.set(key, value), model.set(key.toHex(), value)]
      }
      expect([map.size, new Map([...map].map(([key, value]) => [key.toHex(), value]))]).toEqual([model.size, model])
    }),
  )
})

test('keys are compared as etcd does', async () => {
  await fc.assert(
    fc.property(anyKey, anyKey, (one, other) => {
      const ids = new KeyIds()
      expect(Math.sign(ids.compare(ids.add(one), ids.add(other)))).toBe(one.compare(other))
    }),
  )
})

test('many keys of any length keep their IDs', () => {
  const keys = Array.from({ length: 5000 }, (_, index) => Buffer.from(`${index}`.padStart(index === 1500 ? 2e6 : 0)))
  const ids = new KeyIds()
  for (const key of [...keys, ...keys]) ids.add(key)
  expect(keys.findIndex((key, id) => ids.find(key) !== id || !ids.key(id).equals(key))).toBe(-1)
  expect([ids.size, ids.find(Buffer.from('5000'))]).toEqual([5000, undefined])
})

test('a long history of deleted keys is forgotten, unless others share the IDs', () => {
  const [own, sharing] = [new KeyMap(), new KeyMap(new KeyIds())]
  for (const map of [own, sharing]) {
    for (let index = 0; index < 110_000; index++) {
      map.set(Buffer.from(`${index}`), index)
      if (index !== 7) map.delete(Buffer.from(`${index}`))
    }
    expect([...map]).toEqual([[Buffer.from('7'), 7]])
  }
  expect([own.ids.size < 20_000, sharing.ids.size]).toEqual([true, 110_000])
})
