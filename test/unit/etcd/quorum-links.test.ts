import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { failuresSurvived, mayRemove, mayTakeDown, neededForLinks, quorumOf, type Voter } from '#etcd/quorum.ts'

/** A capital letter is a voter that is down. `ab` says that a does not reach b. The first voter leads. */
function votersOf(names: string, cuts: string): Voter[] {
  return names.split('').map((letter, index) => ({
    name: letter.toLowerCase(),
    health: letter === letter.toLowerCase() ? 'healthy' : 'down',
    cutFrom: cuts.split(' ').flatMap((cut) => (cut[0] === letter ? cut.slice(1) : [])),
    leads: index === 0,
  }))
}

test.each([
  ['abc', '', '', 1],
  ['abc', 'bc cb', 'a', 0],
  ['abc', 'bc', 'a', 0],
  ['abcde', 'bc cb', '', 1],
  ['abcdE', 'bc', 'ad', 0],
  ['abcde', 'bc bd be cd ce de', 'abcde', 0],
])('of %s with the cuts "%s", "%s" must not stop, and %i may fail', (names, cuts, needed, survived) => {
  const voters = votersOf(names, cuts)
  expect(neededForLinks(voters).join('')).toBe(needed)
  expect(failuresSurvived(voters)).toBe(survived)
})

test('the arithmetic names the link', () => {
  expect(mayTakeDown('a', votersOf('abc', 'cb'))).toMatchObject({
    arithmetic:
      'there is no link between b and c; stopping a would leave at most 1 of 3 voters that reach each other, but the quorum is 2',
  })
})

test('a removal needs the links of the others, unless they serve without that member already', () => {
  expect(mayRemove('a', votersOf('abc', 'bc'))).toMatchObject({ kind: 'refused', because: 'links-are-down' })
  expect(mayRemove('b', votersOf('abc', 'bc')).kind).toBe('may')
  expect(mayRemove('c', votersOf('abC', 'ab')).kind).toBe('may')
  // The leader itself cannot be read.
  expect(mayRemove('a', votersOf('Abc', 'bc')).kind).toBe('refused')
})

test('a stop is allowed exactly if a majority of the others all reach each other, and status agrees', async () => {
  const link = fc.tuple(fc.nat(6), fc.nat(6))
  await fc.assert(
    fc.property(fc.integer({ min: 3, max: 7 }), fc.array(link, { maxLength: 8 }), (size, links) => {
      const names = 'abcdefg'.slice(0, size)
      const cuts = links.filter(([from, to]) => from !== to && Math.max(from, to) < size)
      const voters = votersOf(names, cuts.map(([from, to]) => `${names[from]}${names[to]}`).join(' '))
      // Each number is a set of voters, with a bit for each.
      const has = (set: number, index: number): boolean => (set >> index) % 2 === 1
      const quorums = Array.from({ length: 2 ** size }, (_, set) => set)
        .filter((set) => voters.filter((_, index) => has(set, index)).length >= quorumOf(size))
        .filter((set) => cuts.every(([from, to]) => !has(set, from) || !has(set, to)))
      const allowed = voters.map(({ name }) => mayTakeDown(name, voters).kind === 'may')
      expect(allowed).toEqual(voters.map((_, index) => quorums.some((set) => !has(set, index))))
      expect(failuresSurvived(voters) > 0).toBe(allowed.every(Boolean))
    }),
  )
})
