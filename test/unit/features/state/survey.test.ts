import { expect, test } from 'vitest'

import { hostsHolding } from '#features/state/sync/survey.ts'

test('the order of the hosts in a message does not depend on which answers first', () => {
  const held = new Map(Object.entries({ node3: 'b', node1: 'a', node2: 'b' }))
  expect(hostsHolding(held, (id) => id === 'b')).toEqual(['node2', 'node3'])
})
