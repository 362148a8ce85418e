import { expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import type { PkiStore } from '#pki/store.ts'
import { leftOutMembers } from '#preflight/members/left-out.ts'
import { away, cluster, etcd, host } from '../../observe/samples.ts'

const of = cluster()
const store = { records: { formed: { members: of.nodes } } } as unknown as PkiStore
const edited = { ...of, nodes: of.nodes.slice(0, 2) }
const waiting = etcd(of, 'node1', { healthy: false, members: undefined }, { leader: undefined })
const observed = { hosts: new Map([['node1', host(of, 'node1', { etcd: waiting })]]) }

test('names the member for which the others wait, although the inventory no longer has it', () => {
  const [problem] = leftOutMembers(edited, store, observed)
  expect(problem).toMatchObject({ warning: true, error: { host: 'node3' } })
  expect(problem?.error.next.join()).toMatch(/if node3 cannot .* recover$/)
  expect(leftOutMembers(of, store, observed)).toEqual([])
})

test('is silent if the others serve: the member may have been removed', () => {
  expect(leftOutMembers(edited, store, { hosts: new Map([['node1', host(of, 'node1')]]) })).toEqual([])
})

test.each(['recover', 'snapshot restore --replace'])('leaves the advice to an unfinished %s', (name) => {
  expect(leftOutMembers(edited, store, observed, { name } as OperationRecord)).toEqual([])
})

test('the recovery also names the lost hosts, as it needs all of them', () => {
  const hosts = new Map([...observed.hosts, ['node2', away] as const])
  expect(leftOutMembers(edited, store, { hosts })[0]?.error.next.join()).toMatch(
    /if node2 and node3 cannot .* recover$/,
  )
})

test('is silent if a replacement has set the member up on its new host', () => {
  const nodes = of.nodes.map((node) =>
    node.name === 'node3' ? { ...node, peer: { ...node.peer, address: '10.0.0.9' } } : node,
  )
  const node3 = host(of, 'node3', { etcd: waiting })
  const on = (name: string) => ({ ...node3, process: { ...node3.process!, environment: { ETCD_NAME: name } } })
  const problems = (name: string) => leftOutMembers({ ...of, nodes }, store, { hosts: new Map([['node3', on(name)]]) })
  expect(problems('node3')).toEqual([])
  expect(problems('another')).toHaveLength(1)
})
