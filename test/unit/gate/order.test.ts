import { expect, test } from 'vitest'

import { inOrder } from '../../gate/order.ts'

const path = (name: string): string => `test/integration/${name}.test.ts`
const files = ['backups/a', 'backups/b', 'host/a', 'members/a', 'space/a'].map(path)

test('changed tests come first, then the tests of changed directories', () => {
  const changed = ['README.md', 'src/features/members/add.ts', 'src/host/connect.ts', path('space/a')]
  expect(inOrder(files, changed, 0)).toEqual(['space/a', 'host/a', 'members/a', 'backups/a', 'backups/b'].map(path))
})

test('each file is the first in some turn, and none is lost', () => {
  const orders = files.map((_, turn) => inOrder(files, [], 1000 + turn))
  expect(new Set(orders.map(([first]) => first))).toEqual(new Set(files))
  for (const order of orders) expect(order.toSorted()).toEqual(files)
})
