import { expect, test } from 'vitest'

import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { vacantHostProblem, vacantHosts } from '#observe/vacant-hosts.ts'
import { coded } from '../../facts.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from './samples.ts'

const of = cluster()
const members = memberEntries(of)
const wrong = cluster({
  nodes: { node1: { address: '10.0.0.9' }, node2: { address: '10.0.0.2' }, node3: { address: '10.0.0.3' } },
})

function observed(node1: ObservedHost): ObservedState {
  const node2 = host(of, 'node2', { etcd: etcd(of, 'node2', { members }) })
  return {
    hosts: new Map([
      ['node1', node1],
      ['node2', node2],
    ]),
  }
}

const empty = { ...stopped(of, 'node1'), files: new Map(), dataEntries: [] }

test('a wrong address leads to a host without a member, while the member runs elsewhere', () => {
  const [found, ...more] = vacantHosts(wrong, observed(empty))
  expect([found?.node.name, found?.member.id, more]).toEqual(['node1', 'a1', []])
  expect(vacantHostProblem(wrong, found!, 'or …').error).toMatchObject({
    host: 'node1',
    exitCode: 3,
    ...coded('host-without-data', 'node1', 'http://10.0.0.1:2380'),
  })
})

test.each<[string, ObservedHost]>([
  ['the host has the data, and only its address has changed', { ...empty, dataEntries: ['member'] }],
  ['the member runs there', host(of, 'node1')],
  ['no host answers', away],
])('a host is not vacant if %s', (_, node1) => {
  expect(vacantHosts(wrong, observed(node1))).toEqual([])
})

test('a host at the address that etcd knows has lost its data and is not vacant', () => {
  expect(vacantHosts(of, observed(empty))).toEqual([])
})
