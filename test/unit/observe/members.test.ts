import { describe, expect, test } from 'vitest'

import { successorsOf, voters } from '#observe/members.ts'
import type { ObservedHost } from '#observe/state.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from './samples.ts'

const of = cluster()

/** node1 leads; the other two have applied this much. */
function transferee(applied2: bigint, applied3: bigint, others: Record<string, ObservedHost> = {}): string | undefined {
  const follower = (name: string, raftAppliedIndex: bigint): ObservedHost =>
    host(of, name, { etcd: etcd(of, name, {}, { raftAppliedIndex }) })
  const all: Record<string, ObservedHost> = {
    node1: host(of, 'node1'),
    node2: follower('node2', applied2),
    node3: follower('node3', applied3),
    ...others,
  }
  return successorsOf(cluster(), { hosts: new Map(Object.entries(all)) }, 'node1')?.split('=')[0]
}

test.each([
  [99n, 98n, 'b2'],
  [98n, 99n, 'c3'],
])('leadership moves to the member that has applied most: %i, %i', (applied2, applied3, id) => {
  expect(transferee(applied2, applied3)).toBe(id)
})

test('compares the raft index if etcd reports no applied index (3.3)', () => {
  const told = (name: string, raftIndex: bigint): ObservedHost =>
    host(of, name, { etcd: etcd(of, name, {}, { raftAppliedIndex: undefined, raftIndex }) })
  expect(transferee(0n, 0n, { node2: told('node2', 5n), node3: told('node3', 6n) })).toBe('c3')
})

test.each<[string, ObservedHost]>([
  ['a learner', host(of, 'node3', { etcd: etcd(of, 'node3', {}, { isLearner: true, raftAppliedIndex: 200n }) })],
  [
    'an unhealthy member',
    host(of, 'node3', { etcd: etcd(of, 'node3', { healthy: false }, { raftAppliedIndex: 200n }) }),
  ],
  ['a member whose host is unreachable', away],
])('leadership never moves to %s', (_, node3) => {
  expect(transferee(1n, 1n, { node3 })).toBe('b2')
})

test('leadership does not move if no other member could lead', () => {
  expect(transferee(1n, 1n, { node2: away, node3: away })).toBeUndefined()
})

describe('the health of voters', () => {
  const stay = { node2: { address: '10.0.0.2' } }

  test('a node with the address of another member does not let that member count twice', () => {
    const wrong = cluster({ nodes: { node1: { address: '10.0.0.3' }, ...stay } })
    const hosts = { node1: host(of, 'node1', { etcd: etcd(of, 'node3') }), node2: host(of, 'node2') }
    const observed = { hosts: new Map(Object.entries(hosts)) }
    expect(voters(wrong, observed)).toEqual([
      { name: 'a1', health: 'unknown' },
      { name: 'node2', health: 'healthy' },
      { name: 'node3', health: 'unknown' },
    ])
  })

  test('a dead member does not get the health of its replacement of the same name', () => {
    const members = [
      ...memberEntries(of),
      { id: 'd4', name: 'node3', peerUrls: ['http://10.0.0.4:2380'], clientUrls: [], isLearner: false },
    ]
    const on = (name: string, memberId: string) => host(of, name, { etcd: etcd(of, name, { members }, { memberId }) })
    const observed = {
      hosts: new Map(
        [on('node1', 'a1'), on('node2', 'b2'), on('node3', 'd4')].map((each, index) => [`node${index + 1}`, each]),
      ),
    }
    const replaced = cluster({ nodes: { node1: { address: '10.0.0.1' }, ...stay, node3: { address: '10.0.0.4' } } })
    expect(voters(replaced, observed)).toEqual([
      { name: 'node1', health: 'healthy' },
      { name: 'node2', health: 'healthy' },
      { name: 'c3', health: 'unknown' },
      { name: 'node3', health: 'healthy' },
    ])
  })

  test('without a member list, one host that answers for two nodes counts for the node whose name its member has', () => {
    const process = { executable: '', upS: 9, environment: { ETCD_NAME: 'node3' } }
    const there = host(of, 'node3', { process, etcd: etcd(of, 'node3', { members: undefined }) })
    const observed = {
      hosts: new Map([
        ['node1', there],
        ['node2', stopped(of, 'node2')],
        ['node3', there],
      ]),
    }
    expect(voters(of, observed).map(({ health }) => health)).toEqual(['unknown', 'down', 'healthy'])
  })
})
