import { expect, test } from 'vitest'

import { hostsOf, newNodes } from '#observe/new-nodes.ts'
import type { ObservedHost, ReachedHost } from '#observe/state.ts'
import { away, cluster, host, memberEntries } from './samples.ts'

const members = cluster()
const of = cluster({
  nodes: Object.fromEntries([1, 2, 3, 4].map((n) => [`node${n}`, { address: `10.0.0.${n}` }])),
})
const empty: Partial<ReachedHost> = { process: undefined, etcd: undefined, dataEntries: [], formed: undefined }

function namesWith(node4: ObservedHost, changed: Record<string, ObservedHost> = {}): string[] {
  const hosts = members.nodes.map(({ name }): [string, ObservedHost] => [name, changed[name] ?? host(members, name)])
  return newNodes(of, { hosts: new Map([...hosts, ['node4', node4]]) }).map(({ name }) => name)
}

test('a node is new if etcd does not list it and its host is empty', () => {
  expect(namesWith(host(of, 'node4', empty))).toEqual(['node4'])
})

test.each<[string, ObservedHost, Record<string, ObservedHost>?]>([
  ['its host has data of a member', host(of, 'node4', { ...empty, dataEntries: ['member'] })],
  ['an etcd runs on its host', host(of, 'node4', { ...empty, process: host(of, 'node4').process })],
  ['its host cannot be reached', away],
  ['no member returns the member list', host(of, 'node4', empty), { node1: away, node2: away, node3: away }],
])('a node is not new if %s', (_, node4, changed) => {
  expect(namesWith(node4, changed)).toEqual([])
})

test('a member whose data is lost is not new', () => {
  expect(memberEntries(members)).toHaveLength(3)
  expect(namesWith(host(of, 'node4', empty), { node3: host(members, 'node3', empty) })).toEqual(['node4'])
})

test('the hosts of other nodes are left out', () => {
  const hosts = new Map(of.nodes.map(({ name }) => [name, host(of, name)]))
  expect([...hostsOf(members, { hosts }).hosts.keys()]).toEqual(['node1', 'node2', 'node3'])
})
