import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { isNamedBy, leaverNamed, leaverRecorded } from '#features/members/removed-member.ts'
import type { ObservedState } from '#observe/state.ts'
import { coded } from '../../../facts.ts'
import { cluster, etcd, host, memberEntries } from '../../observe/samples.ts'

const of = cluster()
const [node1, node2, node3] = of.nodes
const rest = { ...of, nodes: of.nodes.slice(0, 2) }
const three = memberEntries(of)

function observed(members: MemberEntry[] = three): ObservedState {
  return { hosts: new Map([['node1', host(of, 'node1', { etcd: etcd(of, 'node1', { members }) })]]) }
}

function entry(parts: Partial<MemberEntry>): MemberEntry {
  return {
    id: '8e9e05c52164694d',
    name: '',
    peerUrls: ['http://10.0.0.9:2380'],
    clientUrls: [],
    isLearner: false,
    ...parts,
  }
}

const unnamed = three.map((member) => (member.name === 'node3' ? { ...member, name: '' } : member))

test.each<[string, string, MemberEntry[], object]>([
  ['a node by its name', 'node3', three, { name: 'node3', id: 'c3', node: node3 }],
  ['a node by its ID', 'C3', three, { name: 'node3', id: 'c3', node: node3 }],
  ['a node that etcd does not list', 'node3', three.slice(0, 2), { name: 'node3', id: '', node: node3 }],
  ['a node that has never started', 'node3', unnamed, { name: 'node3', id: 'c3', node: node3 }],
  ['a node that has never started, by its ID', 'c3', unnamed, { name: 'node3', id: 'c3', node: node3 }],
  [
    'a node at another address',
    'node3',
    [...three.slice(0, 2), entry({ name: 'node3' })],
    { name: 'node3', node: node3 },
  ],
  ['a member that only etcd has', 'old', [...three, entry({ name: 'old' })], { name: 'old', id: '8e9e05c52164694d' }],
  [
    'a member without a name',
    '8e9e05c52164694d',
    [...three, entry({})],
    { name: '8e9e05c52164694d', id: '8e9e05c52164694d' },
  ],
  ['an ID with leading zeros', '00000000000000c3', three, { name: 'node3' }],
  [
    'a node that has another name in etcd',
    'old',
    three.map((member) => (member.id === 'c3' ? { ...member, name: 'old' } : member)),
    { name: 'node3', id: 'c3', node: node3 },
  ],
  // The other member of this name, which has the address in the inventory, stays.
  [
    'one of two members with the same name, by its ID',
    '8e9e05c52164694d',
    [...three, entry({ name: 'node3' })],
    { id: '8e9e05c52164694d' },
  ],
])('finds %s', (_, word, members, removed) => {
  const found = leaverNamed(of, word, observed(members), undefined)
  expect(found).toMatchObject(removed)
  expect(found !== undefined && 'node' in found).toBe('node' in removed || word === '00000000000000c3')
})

test.each([
  ['neither of which is in the inventory', 'old', [entry({ name: 'old' }), entry({ id: 'd4', name: 'old' })], 'd4'],
  ['one of which is in the inventory', 'node3', [entry({ name: 'node3' })], 'c3'],
])('two members of one name, %s, are removed by their IDs only', (_, word, more, id) => {
  const refusal = refusalOf(() => leaverNamed(of, word, observed([...three, ...more]), undefined))
  expect(refusal).toMatchObject({ ...coded('duplicate-member-name', 2, word), exitCode: 3 })
  expect(refusal.answered).toMatch(/8e9e05c52164694d is .*\n?/)
  expect(refusal.next.join('\n')).toContain(`etcd-deploy member remove ${id}`)
  expect(leaverNamed(of, id, observed([...three, ...more]), undefined)).toMatchObject({ id })
})

test('a node with the address of another member is not removed, by either name, but each member by its ID', () => {
  const wrong = cluster({ nodes: { node1: { address: '10.0.0.3' }, node2: { address: '10.0.0.2' } } })
  const on = host(of, 'node1', { etcd: etcd(of, 'node3') })
  const mixed: ObservedState = {
    hosts: new Map([
      ['node1', on],
      ['node2', host(of, 'node2')],
    ]),
  }
  const refusal = refusalOf(() => leaverNamed(wrong, 'node1', mixed, undefined))
  expect(refusal).toMatchObject({
    ...coded('address-of-another', 'node1', '10.0.0.3'),
    exitCode: 3,
    place: { path: ['nodes', 'node1', 'address'] },
  })
  expect(refusal.next[0]).toBe('correct the address of node1: etcd has it at 10.0.0.1')
  for (const id of ['a1', 'c3']) expect(leaverNamed(wrong, id, mixed, undefined)).toMatchObject({ id })
})

function refusalOf(act: () => unknown): DeployError {
  try {
    act()
  } catch (error) {
    if (error instanceof DeployError) return error
  }
  return expect.fail('it was not refused')
}

test('an unknown or empty name finds no member', () => {
  for (const word of ['node9', '0', '']) expect(leaverNamed(of, word, observed(unnamed), undefined)).toBeUndefined()
})

test('finds a removed member whose host still needs a cleanup, also while etcd still lists it', () => {
  const left = { node: node3 ?? expect.fail(), memberId: 'c3', since: '' }
  expect(leaverNamed(rest, 'node3', observed(three.slice(0, 2)), left)).toEqual({
    name: 'node3',
    id: 'c3',
    node: node3,
  })
  expect(leaverNamed(rest, 'node3', observed(), left)).toEqual({ name: 'node3', id: 'c3', node: node3 })
  const elsewhere = [...three.slice(0, 2), entry({ name: 'node3' })]
  expect(leaverNamed(rest, 'node3', observed(elsewhere), left)).toEqual({ name: 'node3', id: '8e9e05c52164694d' })
})

test('restores the member from the operation record, by name or ID', () => {
  const args = JSON.parse(JSON.stringify({ node: 'node2', id: 'b2', host: node2 })) as Record<string, unknown>
  const leaver = leaverRecorded({ args }) ?? expect.fail()
  expect(leaver).toEqual({ name: 'node2', id: 'b2', node: node2 })
  expect([isNamedBy(leaver, 'node2'), isNamedBy(leaver, '0b2'), isNamedBy(leaver, node1?.name ?? '')]).toEqual([
    true,
    true,
    false,
  ])
  expect(isNamedBy({ name: 'node2', id: '' }, '')).toBe(false)
  expect(leaverRecorded({ args: { moves: [] } })).toBeUndefined()
})
