import { expect, test } from 'vitest'

import { HostSilent } from '#base/errors.ts'
import { withoutNode } from '#inventory/without-node.ts'
import type { ObservedFile, ObservedHost } from '#observe/state.ts'
import { stalledRemoval, votersDuring } from '#preflight/members/stalled-removal.ts'
import { beginOperation } from '#session/operation/record.ts'
import { readOperationProgress } from '#session/operation/registry.ts'
import { cluster, endpoint, etcd, host, stopped } from '../observe/samples.ts'

const three = cluster()
const two = withoutNode(three, 'node3')
const one = withoutNode(two, 'node2')
const removalOf = (index: number, id: string) => {
  const node = three.nodes[index]
  const finish = `etcd-deploy member remove ${node?.name}`
  return beginOperation({ name: 'member remove', args: { node: node?.name, id, host: node }, finish })
}
const record = removalOf(1, 'b2')

const directory: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 1 }
const files = new Map(['', '/snap', '/wal'].map((part) => [`/var/lib/etcd/member${part}`, directory]))
const dead: ObservedHost = { kind: 'unreachable', error: new HostSilent({ message: 'no route' }) }
const off = (name: string) => ({ ...stopped(two, name), files })
const empty = (name: string) => ({ ...stopped(two, name), files: new Map(), dataEntries: [] })
const waiting = (name: string) => {
  const status = endpoint(name, { leader: undefined })
  return host(three, name, { files, etcd: etcd(three, name, { healthy: false, status, members: undefined }) })
}
const observedOf = (hosts: Record<string, ObservedHost>) => ({ hosts: new Map(Object.entries(hosts)) })

test.each<[string, ObservedHost, ObservedHost, string | undefined, string]>([
  ['node2 has stopped', waiting('node1'), off('node2'), 'vote', 'nothing'],
  ['node2 is wiped', waiting('node1'), empty('node2'), 'vote', 'nothing'],
  ['node2 is dead', waiting('node1'), dead, 'vote', 'nothing'],
  ['node1 is dead', dead, waiting('node2'), 'data', 'nothing'],
  ['node1 is wiped', empty('node1'), off('node2'), 'data', 'nothing'],
  ['node1 is dead, and node2 is cleaned up', dead, empty('node2'), 'snapshot', 'unknown'],
  ['node1 is only stopped', off('node1'), waiting('node2'), undefined, 'unknown'],
  ['no host answers', dead, dead, undefined, 'unknown'],
])('the removal of one of two members after %s', async (_, node1, node2, needs, progress) => {
  const observed = observedOf({ node1, node2 })
  expect(stalledRemoval(one, record, observed)?.needs).toBe(needs)
  expect((await readOperationProgress(two, record, observed)).kind).toBe(progress)
})

test('the leaving member counts as a voter while the other one waits for it', () => {
  const stall = stalledRemoval(one, record, observedOf({ node1: waiting('node1') }))
  expect(votersDuring(one, stall)).toEqual(['node1', 'node2'])
})

test('the usual repairs apply while the inventory has the node', () => {
  expect(stalledRemoval(two, record, observedOf({ node1: waiting('node1'), node2: off('node2') }))).toBeUndefined()
})

test('two of three members do not wait for the third', () => {
  const observed = observedOf({ node1: waiting('node1'), node2: waiting('node2') })
  expect(stalledRemoval(two, removalOf(2, 'c3'), observed)).toBeUndefined()
})
