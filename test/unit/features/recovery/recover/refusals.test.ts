import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import type { Problem } from '#engine/problem.ts'
import { checkNoLeader, checkQuorumIsLost, checkSameRecovery } from '#features/recovery/recover/refusals.ts'
import { checkDeadHostNames, checkSilent, checkStillConnected } from '#features/recovery/restore/dead-hosts.ts'
import { countMembers, missingMembers, namesOf, oldMembers } from '#features/recovery/restore/members.ts'
import { checkStillStopped } from '#features/recovery/restore/old-cluster.ts'
import type { ObservedHost, ObservedState, ReachedHost } from '#observe/state.ts'
import { checkClusterId } from '#preflight/data/other-cluster.ts'
import { coded, type Facts } from '../../../../facts.ts'
import { away, cluster, etcd, host, memberDirectories, stopped } from '../../../observe/samples.ts'

const of = cluster()
const files = memberDirectories()
const withData = (unit: Partial<ReachedHost['unit']> = {}): ReachedHost => ({ ...stopped(of, 'node1', unit), files })
const empty = stopped(of, 'node1')
const ofAnother = { ...withData(), logIds: { clusterId: 'dd', memberId: 'a1' } }

function observed(node1: ObservedHost, node2 = away, node3 = away): ObservedState {
  return { hosts: new Map(Object.entries({ node1, node2, node3 })) }
}

function unhealthy(status: Parameters<typeof etcd>[3]): ReachedHost {
  return host(of, 'node1', { etcd: etcd(of, 'node1', { healthy: false }, status) })
}

function codes(problems: Problem[]): string[] {
  return problems.map(({ error }) => error.code)
}

function text(problems: Problem[]): string {
  return problems.map(({ error }) => error.message).join('\n') || 'accepted'
}

test.each<[string, ObservedHost, string[]]>([
  ['serves', host(of, 'node1'), ['quorum-not-lost']],
  ['has a leader, but fails reads', unhealthy({}), ['quorum-not-lost']],
  ['has no leader', unhealthy({ leader: undefined }), []],
  ['is a learner', unhealthy({ isLearner: true }), ['leader-unknown']],
  ['hangs', host(of, 'node1', { etcd: undefined }), ['leader-unknown']],
  ['waits for its peers', withData({ active: 'activating' }), []],
])('the check for a leader, with a survivor that %s', (_, on, result) => {
  expect(codes(checkNoLeader(of, observed(on)))).toEqual(result)
})

test.each<[string, ObservedHost, number, string[]]>([
  ['is stopped', withData(), 3, ['quorum-can-return']],
  ['is stopped, of four members', withData(), 4, []],
  ['has no data', empty, 3, []],
  ['keeps crashing', withData({ active: 'activating', sub: 'auto-restart' }), 3, []],
])('the check for a majority, with a second member that %s', (_, second, total, result) => {
  expect(codes(checkQuorumIsLost(of, total, observed(withData(), second)))).toEqual(result)
})

test('a learner does not count for the majority', () => {
  const answer = etcd(of, 'node1')
  const members = answer.members!.map((member) => ({ ...member, isLearner: member.name === 'node2' }))
  expect(text(checkQuorumIsLost(of, 3, observed({ ...withData(), etcd: { ...answer, members } }, withData())))).toBe(
    'accepted',
  )
})

test('without a member list, a learner is known by its own answer', () => {
  const learner = {
    ...withData(),
    etcd: etcd(of, 'node2', { healthy: false, members: undefined }, { isLearner: true }),
  }
  expect(text(checkQuorumIsLost(of, 3, observed(withData(), learner)))).toBe('accepted')
})

test('a member without a leader is not the only voter, even if pki/ knows no other', () => {
  expect(codes(checkQuorumIsLost(of, 1, observed(withData(), empty)))).toEqual(['quorum-can-return'])
  const waiting = {
    ...withData(),
    etcd: etcd(of, 'node1', { healthy: false, members: undefined }, { leader: undefined }),
  }
  expect(text(checkQuorumIsLost(of, 1, observed(waiting, empty)))).toBe('accepted')
})

test('a host that refuses the login is not gone', () => {
  const refusing: ObservedHost = { kind: 'unreachable', error: new DeployError({ message: 'login failed' }) }
  expect(text(checkSilent(of, observed(empty, refusing)))).toBe('login failed')
})

test('--gone accepts only missing hosts', () => {
  expect(text(checkDeadHostNames(['node1', 'node2', 'node9'], of.nodes.slice(1), of))).toBe(
    '--gone node1: this host answers\n--gone node9: the cluster has no such member',
  )
})

test('data is not renamed if it belongs to another cluster, or if its member has found a quorum again', () => {
  // On a host with the record of this cluster, such data was restored by hand.
  expect(checkClusterId(observed(withData(), ofAnother), 'cc')).toEqual([])
  expect(checkClusterId(observed(withData(), { ...ofAnother, formed: undefined }), 'cc')).toMatchObject([
    { error: { host: 'node2' } },
  ])
  expect(checkStillStopped(observed(withData(), host(of, 'node2')), ['node1', 'node2'])).toMatchObject([
    { error: { host: 'node2' } },
  ])
})

test('members are missing also if the inventory and pki/ no longer have them', () => {
  const alone = { ...of, nodes: of.nodes.slice(0, 1) }
  const state = observed(unhealthy({}))
  expect(namesOf(missingMembers(alone, oldMembers(alone, of.nodes.slice(0, 2), state), state))).toEqual([
    'node2',
    'node3',
  ])
})

test.each<[string | undefined, boolean, string]>([
  [undefined, false, 'accepted'],
  [undefined, true, 'inventory have changed'],
  ['node2', false, 'begun with the data of node1'],
])('a resumed run with other members: --from %s, old cluster ended: %s', (from, hasEnded, result) => {
  const source = { label: 'node1', file: '/a.db', sha256: '', revision: 2 }
  const recorded = { clusterId: 'cc', gone: [], survivors: [], members: 'others', source }
  expect(text(checkSameRecovery(of, recorded, { from, hasEnded, left: 3 }))).toContain(result)
})

test.each<[string, ObservedState, number, Facts[]]>([
  ['a minority serves', observed(host(of, 'node1')), 1, [coded('member-not-gone', 1, 3)]],
  ['a majority serves', observed(host(of, 'node1'), host(of, 'node2')), 2, []],
  ['no member serves', observed(unhealthy({ leader: undefined })), 1, []],
])('the check of gone members, if %s', (_, state, left, result) => {
  expect(checkStillConnected(of, state, of.nodes.slice(left)).map(({ error }) => error)).toMatchObject(result)
})

test('a living member that an old inventory lacks is to be listed, not switched off', () => {
  const old = { ...of, nodes: of.nodes.slice(0, 1) }
  const [problem] = checkStillConnected(old, observed(host(of, 'node1')), of.nodes.slice(1))
  expect(problem?.error.next[0]).toContain('it belongs in nodes of the inventory: node2')
})

test.each([
  ['a survivor that pki/ lacks, beside a member without data', [1], [0], [], 2],
  ['recorded survivors', [0, 1, 2], [0, 1], [], 3],
  ['an unreachable node that may never have joined', [0, 1], [0], [2], 2],
  ['no recorded members', [], [0], [1, 2], 3],
])('the old cluster is counted with %s', (_, old, survivors, gone, total) => {
  const nodes = (places: number[]) => of.nodes.filter((_node, place) => places.includes(place))
  expect(countMembers(nodes(old), nodes(survivors), nodes(gone))).toBe(total)
})
