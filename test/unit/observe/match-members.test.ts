import { expect, test } from 'vitest'

import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'
import { matchMembers } from '#observe/match-members.ts'
import { cluster, memberEntries } from './samples.ts'

const of = cluster()
const three = memberEntries(of)

function inventory(addresses: Record<string, string>): Cluster {
  return cluster({ nodes: Object.fromEntries(Object.entries(addresses).map(([name, address]) => [name, { address }])) })
}

function member(id: string, name: string, place: number): MemberEntry {
  return { id, name, peerUrls: [`http://10.0.0.${place}:2380`], clientUrls: [], isLearner: false }
}

const [node1, node2, node3] = ['10.0.0.1', '10.0.0.2', '10.0.0.3']

test.each<[string, Record<string, string>, MemberEntry[], Record<string, string>, string[]]>([
  [
    'the inventory agrees with etcd',
    { node1, node2, node3 },
    three,
    { node1: 'a1', node2: 'b2', node3: 'c3' },
    ['a1 is node1', 'b2 is node2', 'c3 is node3'],
  ],
  ['no host reports an ID', { node1, node2, node3 }, three, {}, ['a1 is node1', 'b2 is node2', 'c3 is node3']],
  ['the inventory lacks a member', { node1, node2 }, three, {}, ['a1 is node1', 'b2 is node2', 'c3 is unknown']],
  [
    'a member has never started and has no name',
    { node1, node2, node3 },
    [...three.slice(0, 2), member('c3', '', 3)],
    {},
    ['a1 is node1', 'b2 is node2', 'c3 is node3'],
  ],
  [
    'a node has another address in the inventory',
    { node1, node2, node3: '10.0.0.9' },
    three,
    { node3: 'c3' },
    ['a1 is node1', 'b2 is node2', 'c3 is node3'],
  ],
  [
    'a node has another name in the inventory',
    { node1, node2, db3: node3 },
    three,
    { db3: 'c3' },
    ['a1 is node1', 'b2 is node2', 'c3 is db3'],
  ],
  [
    'a node has the address of another member, whose own node is gone',
    { node1: node3, node2 },
    three,
    { node1: 'c3', node2: 'b2' },
    ['a1 may be node1', 'b2 is node2', 'c3 may be node1'],
  ],
  [
    'the same, and no host answers',
    { node1: node3, node2 },
    three,
    {},
    ['a1 may be node1', 'b2 is node2', 'c3 may be node1'],
  ],
  [
    'two nodes have each other’s address, so that SSH leads to the wrong hosts',
    { node1: node2, node2: node1, node3 },
    three,
    { node1: 'b2', node2: 'a1', node3: 'c3' },
    ['a1 may be node2 or node1', 'b2 may be node1 or node2', 'c3 is node3'],
  ],
  [
    'two nodes have taken each other’s address, and their own hosts answer',
    { node1: node2, node2: node1, node3 },
    three,
    { node1: 'a1', node2: 'b2', node3: 'c3' },
    ['a1 is node1', 'b2 is node2', 'c3 is node3'],
  ],
  [
    'etcd lists a dead member beside its replacement of the same name',
    { node1, node2, node3: '10.0.0.4' },
    [...three, member('d4', 'node3', 4)],
    { node3: 'd4' },
    ['a1 is node1', 'b2 is node2', 'c3 is unknown', 'd4 is node3'],
  ],
  [
    'the inventory still has the dead one of two members of one name',
    { node1, node2, node3 },
    [...three, member('d4', 'node3', 4)],
    {},
    ['a1 is node1', 'b2 is node2', 'c3 is node3', 'd4 is unknown'],
  ],
  [
    'two members of one name, both elsewhere',
    { node1, node2, node3: '10.0.0.9' },
    [...three, member('d4', 'node3', 4)],
    {},
    ['a1 is node1', 'b2 is node2', 'c3 may be node3', 'd4 may be node3'],
  ],
  [
    'a host runs a copy of another member’s data, which has renamed that member',
    { node1, node2, node3 },
    [member('a1', 'node3', 1), member('b2', 'node2', 2), member('c3', 'node3', 3)],
    { node1: 'a1', node2: 'b2', node3: 'a1' },
    ['a1 may be node1 or node3', 'b2 is node2', 'c3 may be node3'],
  ],
  [
    'the SSH address of one node leads to the host of another',
    { node1, node2, node3 },
    three,
    { node1: 'c3', node2: 'b2', node3: 'c3' },
    ['a1 may be node1', 'b2 is node2', 'c3 may be node1 or node3'],
  ],
])('%s', (_, nodes, members, ids, expected) => {
  const found = matchMembers(inventory(nodes), members, new Map(Object.entries(ids)))
  expect(
    found.map((match) => {
      if (match.kind === 'matched') return `${match.member.id} is ${match.node.name}`
      if (match.kind === 'unknown') return `${match.member.id} is unknown`
      return `${match.member.id} may be ${match.nodes.map(({ name }) => name).join(' or ')}`
    }),
  ).toEqual(expected)
})

test('treats http and https as equal, and accepts the previous address of a node that moves', () => {
  const [moving, ...others] = inventory({ node1: '10.0.0.9', node2, node3 }).nodes
  const { peer, client } = of.nodes[0] ?? expect.fail()
  const nodes = [{ ...(moving ?? expect.fail()), name: 'db1', formerly: { peer, client, named: true } }, ...others]
  const encrypted = three.map((each) => ({
    ...each,
    peerUrls: each.peerUrls.map((url) => url.replace('http:', 'https:')),
  }))
  expect(matchMembers({ ...of, nodes }, encrypted).map((match) => match.kind === 'matched' && match.by)).toEqual([
    ['peer URL'],
    ['peer URL', 'name'],
    ['peer URL', 'name'],
  ])
})
