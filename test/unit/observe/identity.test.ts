import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'
import { targetProblems } from '#observe/identity.ts'
import type { ObservedFile, ObservedHost, ObservedState } from '#observe/state.ts'
import { membershipProblems } from '#preflight/members/membership.ts'
import { errorJson } from '#ui/errors.ts'
import { coded, type Facts } from '../../facts.ts'
import { errorsOf } from '../errors-of.ts'
import { cluster, etcd, host, memberEntries } from './samples.ts'

const of = cluster()
const three = memberEntries(of)

function inventory(addresses: Record<string, string>): Cluster {
  return cluster({ nodes: Object.fromEntries(Object.entries(addresses).map(([name, address]) => [name, { address }])) })
}

/** `answers`: for each node, the name and the ID of the member on the host that SSH reaches. */
function observed(answers: Record<string, [name: string, id: string]>, members: MemberEntry[] = three): ObservedState {
  const hosts = Object.entries(answers).map(([node, [name, memberId]]): [string, ObservedHost] => {
    const process = { executable: '', upS: 9, environment: { ETCD_NAME: name } }
    return [node, host(of, node, { process, etcd: etcd(of, node, { members }, { memberId }) })]
  })
  return { hosts: new Map(hosts) }
}

const [one, two, three_] = ['10.0.0.1', '10.0.0.2', '10.0.0.3']

test.each<[string, Cluster, ObservedState, [Facts, ...string[]]]>([
  [
    'a node has the address of a member that the inventory lacks',
    inventory({ node1: three_, node2: two }),
    observed({ node1: ['node3', 'c3'], node2: ['node2', 'b2'] }),
    [coded('address-of-another', 'node1', three_), 'correct the address of node1: etcd has it at 10.0.0.1'],
  ],
  [
    'two nodes have each other’s address',
    inventory({ node1: two, node2: one, node3: three_ }),
    observed({ node1: ['node2', 'b2'], node2: ['node1', 'a1'], node3: ['node3', 'c3'] }),
    [coded('address-of-another', 'node1', two), 'correct the address of node1: etcd has it at 10.0.0.1'],
  ],
  [
    'two nodes have each other’s address, but SSH reaches their own hosts',
    inventory({ node1: two, node2: one, node3: three_ }),
    observed({ node1: ['node1', 'a1'], node2: ['node2', 'b2'], node3: ['node3', 'c3'] }),
    [
      coded('address-differs', 'node1', 'http://10.0.0.1:2380', 'http://10.0.0.2:2380'),
      'correct the address of node1: 10.0.0.2 is the address of node2',
    ],
  ],
  [
    'SSH for one node leads to the host of another',
    of,
    observed({ node1: ['node3', 'c3'], node2: ['node2', 'b2'], node3: ['node3', 'c3'] }),
    [coded('host-of-another', 'node1', 'node3'), 'correct ssh.host of node1, or its address'],
  ],
  [
    'a dead member beside its replacement of the same name',
    inventory({ node1: one, node2: two, node3: '10.0.0.4' }),
    observed({ node1: ['node1', 'a1'], node2: ['node2', 'b2'], node3: ['node3', 'd4'] }, [
      ...three,
      { id: 'd4', name: 'node3', peerUrls: ['http://10.0.0.4:2380'], clientUrls: [], isLearner: false },
    ]),
    [coded('member-not-in-inventory', 'node3'), 'if node3 (10.0.0.3:2380) is dead: etcd-deploy member remove c3'],
  ],
  [
    'a host runs a copy of another member’s data',
    of,
    observed(
      { node1: ['node1', 'a1'], node2: ['node2', 'b2'], node3: ['node3', 'a1'] },
      three.map((member) => (member.id === 'a1' ? { ...member, name: 'node3' } : member)),
    ),
    [
      coded('data-copied', 'node3', 'node1'),
      'etcd-deploy exec --sudo --on node3 -- systemctl stop etcd',
      'writes stop during this restart: etcd-deploy exec --sudo --on node1 -- systemctl restart etcd',
      'etcd-deploy member replace node3',
    ],
  ],
])('%s', (_, wrong, from, [facts, ...next]) => {
  const found = errorsOf(membershipProblems(wrong, from))
  expect(found.every(({ exitCode }) => exitCode === 3)).toBe(true)
  const withFirstAdvice = found.map((error) => ({ ...errorJson(error), next: error.next.slice(0, next.length) }))
  expect(withFirstAdvice).toContainEqual(expect.objectContaining({ ...facts, next }))
})

test('without quorum, nothing is written to a host that has the member of another node', () => {
  const text = 'ETCD_NAME=node3\n'
  const env: ObservedFile = { type: 'file', mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0, text }
  const data: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 0 }
  const files = new Map([
    [layoutOf(of).env, env],
    ['/var/lib/etcd/member', data],
  ])
  const from: ObservedState = {
    hosts: new Map([['node1', host(of, 'node1', { process: undefined, etcd: undefined, files })]]),
  }
  const wrong = inventory({ node1: three_, node2: two })
  const facts = coded('host-of-another', 'node3', 'node1')
  expect(errorsOf(membershipProblems(wrong, from))).toMatchObject([{ ...facts, host: 'node1', exitCode: 3 }])
  expect(errorsOf(targetProblems(wrong, from, new Set(['node1'])))).toMatchObject([facts])
  expect(targetProblems(wrong, from, new Set(['node2']))).toEqual([])
})

test('reports a conflict once if it concerns several targets', () => {
  const wrong = inventory({ node1: '10.0.0.9', node2: one, node3: three_ })
  const from = observed(
    { node3: ['node3', 'c3'] },
    three.filter(({ id }) => id !== 'b2'),
  )
  const found = errorsOf(targetProblems(wrong, from, new Set(['node1', 'node2'])))
  expect(found.map(({ message }) => message)).toEqual(['node2 and node1 of the inventory are the same member in etcd'])
})
