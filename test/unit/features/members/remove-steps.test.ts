import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { DesiredState } from '#desired/state.ts'
import { allWaves, stageAt } from '#engine/plan.ts'
import { envFileLine } from '#etcd/settings/settings.ts'
import { leavingProblems } from '#features/members/removal-checks.ts'
import { currentStage } from '#features/status/drift.ts'
import { nodeNamed } from '#inventory/find-node.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedFile, ObservedHost, ReachedHost, ObservedState } from '#observe/state.ts'
import { beginOperation } from '#session/operation/record.ts'
import { knownOperation } from '#session/operation/registry.ts'
import playbook from '../../../../playbooks/member-remove.ts'
import { desiredState } from '../../desired/samples.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'

const of = cluster()
const at = layoutOf(of)
const formation = { kind: 'formed', token: 't', clusterId: 'cc' } as const
const file: ObservedFile = { type: 'file', mode: 0o644, owner: 'root', group: 'root', size: 1, modifiedS: 1, text: '' }
const ids: Record<string, string> = { node1: 'a1', node2: 'b2', node3: 'c3' }

/** The files that `up` has installed. */
function files(name: string, clusterName = of.name): [string, ObservedFile][] {
  const header = `# Managed by etcd-deploy for cluster ${clusterName}; x\n`
  return [
    [at.unit, { ...file, text: header }],
    [at.env, { ...file, text: `${header}${envFileLine('ETCD_NAME', name)}\n` }],
    [at.stateDir, { ...file, type: 'directory' }],
    ['/var/lib/etcd/member', { ...file, type: 'directory', owner: 'etcd', group: 'etcd' }],
  ]
}

const membersOfThree = desiredState(
  of,
  { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name)])) },
  formation,
).members

/** The member runs with the settings of a cluster of three. */
function member(name: string, parts: Partial<ReachedHost> = {}): ReachedHost {
  const process = {
    executable: '/opt/etcd/bin/etcd',
    upS: 90,
    environment: membersOfThree.get(name)?.environment ?? {},
  }
  return host(of, name, { files: new Map(files(name)), process, ...parts })
}

/** Hosts whose members answer with this member list. */
function observed(members = memberEntries(of), hosts: Record<string, ObservedHost> = {}): ObservedState {
  const all = of.nodes.map(({ name }): [string, ObservedHost] => [
    name,
    hosts[name] ?? member(name, { etcd: etcd(of, name, { members }) }),
  ])
  return { hosts: new Map(all) }
}

function desiredWithout(name: string, now: ObservedState): DesiredState {
  const rest: Cluster = { ...of, nodes: of.nodes.filter((node) => node.name !== name) }
  return { ...desiredState(rest, now, formation), leaves: { name, id: ids[name] ?? '', node: nodeNamed(of, name) } }
}

/** Lists the changes of members, in order, from the first stage that is not reached. */
function done(from: ObservedState, name = 'node3'): string[] {
  let now = from
  const { stages } = playbook
  return stages.slice(stageAt(stages, desiredWithout(name, now), now)).flatMap((stage) => {
    const changes = allWaves(stage, desiredWithout(name, now), now).flat()
    now = changes.reduce((state, change) => change.predict(state), now)
    expect(stage.waitUntilReached !== true || stage.reached(desiredWithout(name, now), now), stage.name).toBe(true)
    return changes.map(({ host: on, what }) => `${on}: ${what.replace(/ (\/\S+,? ?)+/, ' …')}`)
  })
}

const twoMembers = memberEntries(of).filter(({ name }) => name !== 'node3')
const clearing = [
  'node3: stop and disable the member',
  'node3: rename the data in …',
  'node3: remove service, binaries and settings',
]
const renaming = [
  ...['node1', 'node2'].flatMap((name) => [
    `${name}: install …`,
    `${name}: write …`,
    `${name}: install the timers for backups`,
  ]),
  'node1: save the first backup',
]

test('removes the member, cleans up its host, and updates the files of the others without a restart', () => {
  const steps = done(observed())
  expect(steps.slice(0, 5)).toEqual([
    'node1: remove node3 from the cluster',
    'node3: let the member finish its requests',
    ...clearing,
  ])
  expect(steps.slice(5).toSorted()).toEqual(renaming.toSorted())
})

test('another member removes the leader, after the leadership was handed over', () => {
  const now = observed()
  const [[change, stop] = []] = allWaves(playbook.stages[0]!, desiredWithout('node1', now), now)
  expect(change).toMatchObject({ host: 'node2', what: 'remove node1 from the cluster' })
  const successors = 'b2=10.0.0.2:2380 c3=10.0.0.3:2380'
  expect(change?.script.args?.slice(0, 3)).toEqual(['a1', successors, 'http://10.0.0.1:2379'])
  expect(stop?.script.args?.slice(0, 3)).toEqual(['a1', successors, 'http://10.0.0.2:2379 http://10.0.0.3:2379'])
})

test('one of two voters is not stopped first, as its removal needs its vote', () => {
  const now = observed(twoMembers, { node3: away })
  expect(allWaves(playbook.stages[0]!, desiredWithout('node1', now), now)).toMatchObject([[{ host: 'node2' }]])
})

test('after an interruption, it still cleans up the host, whether the member runs or not', () => {
  const left = { etcd: etcd(of, 'node1', { members: twoMembers }) }
  const others = { node1: member('node1', left), node2: member('node2', left) }
  expect(done(observed(twoMembers, others)).slice(0, 3)).toEqual(clearing)
  const exited = { ...stopped(of, 'node3'), files: new Map(files('node3')) }
  expect(done(observed(twoMembers, { ...others, node3: exited })).slice(0, 3)).toEqual(clearing)
})

test('removes a member whose host is unreachable, and updates the files of the others', () => {
  const steps = done(observed(memberEntries(of), { node3: away }))
  expect(steps[0]).toBe('node1: remove node3 from the cluster')
  expect(steps.slice(1).toSorted()).toEqual(renaming.toSorted())
})

test('does not stop the member or rename its data until etcd has removed it', () => {
  const now = observed()
  expect(allWaves(playbook.stages[1]!, desiredWithout('node3', now), now)).toEqual([])
  const withoutList = new Map(
    of.nodes.map(({ name }) => [name, member(name, { etcd: etcd(of, name, { members: undefined }) })]),
  )
  expect(allWaves(playbook.stages[1]!, desiredWithout('node3', now), { hosts: withoutList })).toEqual([])
})

test.each<[string, Partial<ReachedHost>, RegExp]>([
  [
    'of another cluster',
    { formed: { cluster: 'other', clusterId: 'dd', token: 't', formedAt: '' } },
    /belongs to cluster other/,
  ],
  ['with the unit of another cluster', { files: new Map(files('node3', 'other')) }, /belongs to cluster other/],
  ['with the files of another member', { files: new Map(files('node4')) }, /another member of this cluster/],
  [
    'where another member runs',
    { etcd: etcd(of, 'node3', { members: twoMembers }, { memberId: 'b2' }) },
    /another member of this cluster/,
  ],
])('does not clean up a host %s, and warns', (_, parts, why) => {
  const node3 = member('node3', { process: undefined, etcd: undefined, ...parts })
  const others = ['node1', 'node2'].map((name) => [
    name,
    member(name, { etcd: etcd(of, name, { members: twoMembers }) }),
  ])
  const now = observed(twoMembers, { ...(Object.fromEntries(others) as Record<string, ObservedHost>), node3 })
  expect(done(now).filter((step) => step.startsWith('node3'))).toEqual([])
  const [problem, ...more] = leavingProblems(of, { name: 'node3', id: 'c3', node: of.nodes[2]! }, now)
  expect(more).toEqual([])
  expect(problem).toMatchObject({ warning: true, error: { host: 'node3', message: expect.stringMatching(why) } })
})

test('status finds the current stage from the operation record', async () => {
  const args = { node: 'node3', id: 'c3', host: of.nodes[2] }
  const known = await knownOperation(beginOperation({ name: 'member remove', args, finish: '' }))
  expect(known?.running.leaves).toEqual({ name: 'node3', id: 'c3', node: of.nodes[2] })
  const progress = (now: ObservedState): string | undefined =>
    known && currentStage(known, desiredWithout('node3', now), now).text
  expect(progress(observed())).toBe('in stage 1 of 3: the member is removed from the cluster')
  const others = ['node1', 'node2'].map((name) => [
    name,
    member(name, { etcd: etcd(of, name, { members: twoMembers }) }),
  ])
  const left = Object.fromEntries(others) as Record<string, ObservedHost>
  expect(progress(observed(twoMembers, left))).toBe('in stage 2 of 3: the removed member is gone from its host')
  expect(progress(observed(twoMembers, { ...left, node3: away }))).toBe(
    'in stage 3 of 3: the settings of the other members no longer contain it',
  )
})
