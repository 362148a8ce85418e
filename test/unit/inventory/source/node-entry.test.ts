import { expect, test } from 'vitest'

import { nodeEntry } from '#inventory/source/node-entry.ts'

const at = (address: string, port: number) => ({ address, port })

test.each([
  ['node4', at('10.0.0.4', 2380), at('10.0.0.4', 2379), "node4: { address: '10.0.0.4' }"],
  ['node-4', at('10.0.0.4', 2480), at('10.0.0.4', 2379), "'node-4': { address: '10.0.0.4', peer: { port: 2480 } }"],
  [
    'n',
    at('a.test', 2380),
    at('b.test', 2479),
    "n: { peer: { address: 'a.test' }, client: { address: 'b.test', port: 2479 } }",
  ],
])('the entry of %s for an inventory', (name, peer, client, entry) => {
  expect(nodeEntry(name, { peer, client })).toBe(entry)
})

test('the entry of a node with its own directory', () => {
  const place = { peer: at('10.0.0.4', 2380), client: at('10.0.0.4', 2379) }
  expect(nodeEntry('node4', { ...place, paths: { data: '/data' } })).toBe(
    "node4: { address: '10.0.0.4', paths: { data: '/data' } }",
  )
})
