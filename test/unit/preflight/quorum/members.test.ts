import { expect, test } from 'vitest'

import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { checkQuorumToRemove, checkQuorumToReplace, refusalWithoutMemberList } from '#preflight/quorum/members.ts'
import { errorsOf } from '../../errors-of.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'

const of = cluster()

/** The named members are healthy, and the others are down. */
function observed(serving: readonly string[], members: MemberEntry[], down: ObservedHost = away): ObservedState {
  const names = of.nodes.map(({ name }) => name)
  return {
    hosts: new Map(
      names.map((name) => [
        name,
        serving.includes(name) ? host(of, name, { etcd: etcd(of, name, { members }) }) : down,
      ]),
    ),
  }
}

const three = memberEntries(of)
const [one = expect.fail(), two = expect.fail()] = three
const learner: MemberEntry = { ...two, isLearner: true }
const neverStarted: MemberEntry = {
  id: 'd4',
  name: '',
  peerUrls: ['http://10.0.0.9:2380'],
  clientUrls: [],
  isLearner: false,
}
const all = ['node1', 'node2', 'node3']
const removed = (id: string) => ({ id, name: 'any' })

test.each<[string, ObservedState, string]>([
  ['one member of three', observed(all, three), 'c3'],
  ['the leader of three', observed(all, three), 'a1'],
  ['the dead member of three', observed(['node1', 'node2'], three), 'c3'],
  ['one member of two', observed(all, [one, two]), 'a1'],
  ['a learner beside one voter', observed(all, [one, learner]), 'b2'],
  ['a member that was added, but never started', observed(all, [...three, neverStarted]), 'd4'],
  ['a member that etcd no longer lists', observed(all, [one, two]), 'c3'],
])('%s may be removed', (_, now, id) => {
  expect(checkQuorumToRemove(of, removed(id), now)).toEqual([])
})

test.each<[string, ObservedState, string, string, RegExp]>([
  [
    'a healthy member of three, while another one is dead',
    observed(['node1', 'node2'], three),
    'b2',
    'the others must have 2 healthy, 1 are (not healthy: node3)',
    /^or remove the dead member first: etcd-deploy member remove node3$/m,
  ],
  [
    'the last healthy voter',
    observed(['node1'], three, stopped(of, 'x')),
    'a1',
    'the others must have 2 healthy, 0 are (not healthy: node2, node3)',
    // The advice is never `down`, which would end the cluster instead of removing one member.
    /^repair the other members first: etcd-deploy status lists them$/,
  ],
  [
    'the only member',
    observed(['node1'], [one]),
    'a1',
    '1 voter, the others must have 1 healthy, 0 are',
    /etcd-deploy down/,
  ],
  [
    'the only voter beside a learner',
    observed(all, [one, learner]),
    'a1',
    '1 voter, the others must have 1 healthy, 0 are',
    /promote a learner first/,
  ],
])('%s may not be removed: the refusal shows the arithmetic and the next steps', (_, now, id, arithmetic, instead) => {
  const [error, ...more] = errorsOf(checkQuorumToRemove(of, removed(id), now))
  expect(more).toEqual([])
  expect(error).toMatchObject({ exitCode: 3, answered: arithmetic })
  expect(error?.next.join('\n')).toMatch(instead)
})

test('does not suggest removing a dead member that could not be removed either', () => {
  const [error] = errorsOf(checkQuorumToRemove(of, removed('a1'), observed(['node1'], three)))
  expect(error?.next.join('\n')).not.toMatch(/member remove/)
})

test('removes no member without a member list, and counts the missing ones by the inventory', () => {
  const [error, ...more] = errorsOf(
    checkQuorumToRemove(of, { name: 'node1', id: '' }, observed([], three, stopped(of, 'x'))),
  )
  expect(more).toEqual([])
  expect(error).toMatchObject({
    exitCode: 3,
    answered: 'the others must have 2 healthy, 0 are (not healthy: node2, node3)',
  })
  expect(error?.message).toMatch(/no member returns the member list/)
  expect(error?.next.join()).not.toMatch(/member remove/)
})

test('uses the name in the inventory if etcd has another one', () => {
  const renamed: Cluster = { ...of, nodes: of.nodes.map((node) => ({ ...node, name: node.name.replace('node', 'n') })) }
  const [error] = errorsOf(checkQuorumToRemove(renamed, removed('a1'), observed(['node1'], [one])))
  expect(error?.message).toMatch(/cannot be removed/)
})

test('the only member cannot be replaced, and the advice names no other members to repair', () => {
  const single: Cluster = { ...of, nodes: of.nodes.slice(0, 1) }
  const refusals = [
    checkQuorumToReplace(single, 'node1', observed(['node1'], [one])),
    refusalWithoutMemberList(single, 'node1', observed([], [one]), 'replaced'),
  ]
  for (const problems of refusals)
    expect(errorsOf(problems)).toMatchObject([
      {
        message: expect.stringContaining('it is the only member'),
        next: [expect.stringContaining('etcd-deploy member add NODE'), expect.stringContaining('etcd-deploy recover')],
      },
    ])
})
