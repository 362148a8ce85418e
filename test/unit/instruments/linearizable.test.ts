import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'

import { conflictIn } from '../../instruments/linearizable.ts'
import type { Access, Conflict } from '../../instruments/linearizable.ts'
import { seededRandom } from '../../instruments/seeded.ts'
import { hasOrder } from './search-order.ts'

const access = (type: Access['type'], seq: number, beginMs: number, endMs: number): Access => {
  return { type, seq, by: 'client on node1', beginMs, endMs }
}
const write = (seq: number, beginMs: number, endMs: number) => access('write', seq, beginMs, endMs)
const nothing = { ...write(0, -Infinity, -Infinity), by: 'no client' }
const read = (seq: number, beginMs: number, endMs: number) => access('read', seq, beginMs, endMs)

describe('valid histories', () => {
  test.each<[string, Access[]]>([
    ['an empty history', []],
    ['the register is empty before the first write', [read(0, 0, 1), write(1, 2, 3), read(1, 4, 5)]],
    ['a read during a write returns the old value', [write(1, 0, 1), write(2, 2, 9), read(1, 3, 4)]],
    [
      'a read during a write returns the new value, as do all later ones',
      [write(1, 0, 1), write(2, 2, 9), read(2, 3, 4), read(2, 5, 6)],
    ],
    ['a read that begins when the write ends counts as simultaneous', [write(1, 0, 1), write(2, 2, 3), read(1, 3, 4)]],
    ['simultaneous writes may have either order', [write(1, 0, 5), write(2, 1, 4), read(2, 2, 3), read(1, 6, 7)]],
    [
      'one of two simultaneous reads returns the older value',
      [write(1, 0, 1), write(2, 2, 9), read(2, 3, 7), read(1, 4, 6)],
    ],
    ['a write without an answer is never applied', [write(1, 0, 1), write(2, 2, Infinity), read(1, 8, 9)]],
    [
      'a write without an answer is applied at once',
      [write(1, 0, 1), write(2, 2, Infinity), read(2, 3, 4), write(3, 5, 6), read(3, 7, 8)],
    ],
    [
      'a write without an answer is applied late, after another one',
      [write(2, 2, Infinity), write(3, 5, 6), read(3, 7, 8), read(2, 9, 10)],
    ],
  ])('%s', (_, accesses) => {
    expect(conflictIn(accesses)).toBeUndefined()
    expect(conflictIn(accesses.toReversed())).toBeUndefined()
  })
})

describe('invalid histories', () => {
  const [one, two, lost] = [write(1, 0, 1), write(2, 2, 3), write(2, 2, Infinity)]
  const outOfOrder = (there: [Access, Access], back: [Access, Access]): Conflict => {
    return { kind: 'out of order', there, back }
  }

  test.each<[string, Access[], Conflict]>([
    ['a stale read', [one, two, read(1, 4, 5)], outOfOrder([one, two], [two, read(1, 4, 5)])],
    [
      'a write is lost, and its previous value returns',
      [one, two, read(2, 4, 5), read(1, 6, 7)],
      outOfOrder([one, read(2, 4, 5)], [two, read(1, 6, 7)]),
    ],
    [
      'a value returns after two clients have seen its replacement',
      [write(1, 0, 9), write(2, 0, 9), read(1, 1, 2), read(2, 3, 4), read(1, 5, 6)],
      outOfOrder([read(1, 1, 2), read(2, 3, 4)], [read(2, 3, 4), read(1, 5, 6)]),
    ],
    [
      'readers see two writes in different orders',
      [write(1, 0, 9), write(2, 0, 9), read(1, 1, 2), read(2, 3, 4), read(2, 10, 11), read(1, 12, 13)],
      outOfOrder([read(1, 1, 2), read(2, 10, 11)], [read(2, 3, 4), read(1, 12, 13)]),
    ],
    [
      'a write without an answer is visible, and then lost',
      [one, lost, read(2, 4, 5), read(1, 6, 7)],
      outOfOrder([one, read(2, 4, 5)], [read(2, 4, 5), read(1, 6, 7)]),
    ],
    ['the register is empty after a write', [one, read(0, 2, 3)], outOfOrder([nothing, one], [one, read(0, 2, 3)])],
    ['a value was never written', [one, read(7, 2, 3)], { kind: 'never written', read: read(7, 2, 3) }],
    [
      'a value is read before it is written',
      [one, read(2, 0, 1), two],
      { kind: 'read before written', read: read(2, 0, 1), write: two },
    ],
  ])('%s', (_, accesses, conflict) => {
    expect(conflictIn(accesses)).toEqual(conflict)
  })

  test('a conflict is found behind a longer and a shorter group of reads', () => {
    const accesses = [one, two, read(2, 4, 20), read(2, 19, 20), write(3, 21, 22), write(4, 5, 6), read(3, 23, 24)]
    expect(conflictIn(accesses)).toMatchObject({ kind: 'out of order', there: [{ seq: 2 }, { seq: 4 }] })
  })
})

describe('the result equals that of a search through all orders', () => {
  const verdicts = async (histories: fc.Arbitrary<Access[]>) => {
    const seen = { sound: 0, broken: 0 }
    const agrees = fc.property(histories, (accesses) => {
      const sound = hasOrder(accesses)
      seen[sound ? 'sound' : 'broken']++
      expect(conflictIn(accesses) === undefined).toBe(sound)
    })
    await fc.assert(agrees, { numRuns: 4000 })
    // Otherwise a generator with only valid or only invalid histories could hide errors.
    expect(Math.min(seen.sound, seen.broken)).toBeGreaterThan(400)
  }

  const moment = fc.nat(9)
  const lengthMs = fc.constantFrom(0, 1, 2, 3, 5, 8, Infinity)

  test('for random accesses', async () => {
    const writes = fc.array(fc.record({ beginMs: moment, lengthMs }), { maxLength: 3 })
    const reads = fc.array(fc.record({ beginMs: moment, lengthMs, seq: fc.nat(3) }), { maxLength: 3 })
    await verdicts(
      fc
        .tuple(writes, reads)
        .map(([written, were]) => [
          ...written.map((one, index) => write(index + 1, one.beginMs, one.beginMs + one.lengthMs)),
          ...were.map((one) => read(one.seq, one.beginMs, one.beginMs + one.lengthMs)),
        ]),
    )
  })

  test('for a correct register, also with one changed answer or end', async () => {
    const step = fc.record({
      type: fc.constantFrom<Access['type']>('write', 'read'),
      at: fc.nat(12),
      before: fc.nat(4),
      after: fc.constantFrom(0, 0, 1, 2, 4, Infinity),
    })
    const change = fc.record({ which: fc.nat(7), seq: fc.nat(4), endMs: fc.nat(12) })
    await verdicts(
      fc.tuple(fc.array(step, { minLength: 2, maxLength: 8 }), fc.option(change)).map(([steps, changed]) => {
        let [held, begun] = [0, 0]
        const accesses = steps
          .toSorted((a, b) => a.at - b.at)
          .map(({ type, at, before, after }) => {
            if (type === 'write') held = ++begun
            return access(type, held, at - before, at + after)
          })
        return accesses.map((one, index) => {
          if (index !== changed?.which) return one
          return one.type === 'read'
            ? { ...one, seq: changed.seq }
            : { ...one, endMs: Math.max(one.beginMs, changed.endMs) }
        })
      }),
    )
  })
})

test('20 000 accesses of a correct register are valid, until one read returns a value that was replaced long ago', () => {
  const random = seededRandom(5)
  let held = 0
  const accesses = Array.from({ length: 20_000 }, (_, at): Access => {
    const type = random() < 0.5 ? 'write' : 'read'
    if (type === 'write') held = at + 1
    const noEnd = type === 'write' && random() < 0.01
    return access(type, held, at - 10 * random(), noEnd ? Infinity : at + 10 * random())
  })
  expect(conflictIn(accesses)).toBeUndefined()
  const stale = read(accesses[10_000]?.seq ?? 0, 10_400, 10_401)
  expect(conflictIn([...accesses, stale])).toMatchObject({ back: [expect.anything(), stale] })
})
