import { expect, test } from 'vitest'

import type { Voter } from '#etcd/quorum.ts'
import { checkRemovals, removalOrder } from '#features/members/removal-order.ts'

/** Five voters, of which a leads. */
function voters(down = ''): Voter[] {
  return ['a', 'b', 'c', 'd', 'e'].map((name) => ({
    name,
    health: down.includes(name) ? 'unknown' : 'healthy',
    leads: name === 'a',
  }))
}

test('dead members leave first, and the leader last', () => {
  expect(removalOrder(['a', 'b', 'e'], voters('e'))).toEqual(['e', 'b', 'a'])
})

test.each([
  ['de', 'de', undefined],
  ['deb', 'de', undefined],
  ['bc', 'e', undefined],
  ['c', 'de', 'c'],
  ['bcd', 'e', 'd'],
  ['bcdea', '', 'a'],
])('the removal of %s with %j down is refused at %s', (names, down, refused) => {
  expect(checkRemovals(names.split(''), voters(down))[0]?.error.host).toBe(refused)
})
