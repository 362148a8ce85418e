import { expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { checkRecord } from '#session/operation/run.ts'
import { cluster, etcd, host, memberEntries } from '../../observe/samples.ts'

const of = cluster()
const [node1, node2, node3] = of.nodes as [Node, Node, Node]
const entries = memberEntries(of)

async function refused(inventory: Cluster, name: string, args: OperationRecord['args'], members = entries) {
  const hosts = inventory.nodes.map((node) => {
    const serving = of.nodes.find(({ peer }) => peer.address === node.peer.address) ?? node
    return [node.name, host(of, node.name, { etcd: etcd(of, serving.name, { members }) })] as const
  })
  const operation = { name, args, finish: `etcd-deploy ${name} X`, since: '', controller: '', told: [] }
  const problems = await checkRecord(inventory, operation, { hosts: new Map(hosts) })
  return problems.map(({ error }) => error)
}

const at = (node: Node, address: string): Node => ({
  ...node,
  peer: { ...node.peer, address },
  client: { ...node.client, address },
})
const elsewhere = { ...of, nodes: [node1, node2, at(node3, '10.9.9.9')] }
/** The inventory gave node1 the address of node3 by mistake, so the record has the member of node3. */
const mistaken = { node: 'node1', id: 'c3', host: at(node1, node3.peer.address) }
const toNew = { node: 'node3', from: node3, to: at(node3, '10.9.9.9') }

test.each<[string, Cluster, string, OperationRecord['args']]>([
  [
    'the inventory lacks the removed node',
    withoutNode(of, 'node3'),
    'member remove',
    { node: 'node3', id: 'c3', host: node3 },
  ],
  ['the inventory, which code computes, still has it', of, 'member remove', { node: 'node3', id: 'c3', host: node3 }],
  [
    'the inventory still has the mistake',
    { ...of, nodes: [at(node1, node3.peer.address), node2] },
    'member remove',
    mistaken,
  ],
  ['the inventory has the new address', elsewhere, 'change-ip', { moves: [toNew] }],
  ['the inventory still has the old address', of, 'change-ip', { moves: [toNew] }],
  ['the record is of an older release', of, 'member add', { node: 'node3' }],
  ['the node still has the recorded address', of, 'member add', { node: 'node3', at: node3 }],
])('an operation may resume if %s', async (_, inventory, name, args) => {
  expect(await refused(inventory, name, args)).toEqual([])
})

test.each<[string, Cluster, string, OperationRecord['args'], RegExp]>([
  ['the mistake in the inventory was corrected', of, 'member remove', mistaken, /the inventory has it as node3/],
  [
    'another member has the name of the removed one',
    of,
    'member remove',
    { node: 'node3', id: 'ff', host: node3 },
    /node3 is member c3/,
  ],
  [
    'the node has a third address',
    elsewhere,
    'change-ip',
    { moves: [{ ...toNew, to: at(node3, '10.9.9.8') }] },
    /the inventory at 10\.9\.9\.9/,
  ],
  [
    'the inventory no longer has the node',
    withoutNode(of, 'node3'),
    'change-ip',
    { moves: [toNew] },
    /node3, which is not in the inventory/,
  ],
  [
    'the new node has another address',
    elsewhere,
    'member add',
    { node: 'node3', at: node3 },
    /the inventory at 10\.9\.9\.9/,
  ],
  [
    'the replaced member belongs to another node',
    of,
    'member replace',
    { node: 'node1', id: 'c3', moves: [] },
    /the inventory has it as node3/,
  ],
])('an operation must not resume if %s', async (_, inventory, name, args, expected) => {
  const [error] = await refused(inventory, name, args)
  expect(error).toMatchObject({ exitCode: 3, answered: expect.stringMatching(expected) })
})

test('the refusal suggests --abort only while nothing has changed', async () => {
  const next = async (members = entries) => (await refused(of, 'member remove', mistaken, members))[0]?.next.join('\n')
  expect(await next()).toContain('etcd-deploy member remove X --abort')
  expect(await next(entries.slice(1, 2))).not.toContain('--abort')
})
