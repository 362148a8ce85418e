import { expect, test } from 'vitest'

import { narrowed } from '#inventory/find-node.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { nodeEntry } from '#inventory/source/node-entry.ts'
import { describeSame } from '#session/applied.ts'
import { minimal, resolved } from './samples.ts'

function inventory(zones: readonly (string | undefined)[], more: object = {}) {
  const nodes = zones.map((zone, index) => [
    `node${index + 1}`,
    { address: `10.0.0.${index + 1}`, ...(zone && { zone }) },
  ])
  return minimal({ nodes: Object.fromEntries(nodes), ...more })
}

test.each([
  [['a', undefined, 'b'], ['nodes.node2.zone']],
  [['a', 'node1', 'b'], ['nodes.node2.zone']],
  [['a', 'b', 'c,d'], ['nodes.node3.zone']],
  [['a', 'b', 'node3'], []],
])('the zones %j have problems at %j', (zones, paths) => {
  const examined = examineInventory(inventory(zones), { file: '/site/inventory.ts', connects: false })
  expect(examined.kind === 'wrong' ? examined.problems.map(({ path }) => path.join('.')) : []).toEqual(paths)
})

test('a leaderZone without nodes is only a warning, so that its last node can be removed', () => {
  const zones = ['east', 'west', 'north']
  expect(resolved(inventory(zones, { leaderZone: 'east' })).warnings).toEqual([])
  expect(resolved(inventory(zones, { leaderZone: 'eastt' })).warnings).toEqual([expect.stringContaining('mean east')])
})

test('an option that names nodes accepts zones', () => {
  const cluster = resolved(inventory(['a', 'b', 'a']))
  expect(narrowed(cluster, 'a')).toEqual(new Set(['node1', 'node3']))
  expect(narrowed(cluster, 'node1, b')).toEqual(new Set(['node1', 'node2']))
  expect(() => narrowed(cluster, 'c')).toThrow(
    expect.objectContaining({ next: expect.arrayContaining(['zones are a, b']) }),
  )
})

test('zones need not be applied, and stay in the entry that returns a node', () => {
  const cluster = resolved(inventory(['a', 'b', 'c']))
  expect(describeSame(cluster, resolved(inventory([undefined, undefined, undefined])))).toBe(true)
  expect(cluster.nodes.map((node) => nodeEntry(node.name, node))[0]).toBe("node1: { address: '10.0.0.1', zone: 'a' }")
})
