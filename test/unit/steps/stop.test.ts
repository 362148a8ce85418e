import { describe, expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import { allWaves } from '#engine/plan.ts'
import { stopProvider } from '#features/cluster/stop.ts'
import { reached, type ObservedHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { checkStartQuorum } from '#preflight/quorum/start.ts'
import { arithmeticOfAll, stopInTurn } from '#steps/stop.ts'
import start from '../../../playbooks/start.ts'
import stop from '../../../playbooks/stop.ts'
import { desiredState } from '../desired/samples.ts'
import { errorsOf, refusalOf } from '../errors-of.ts'
import { away, cluster, etcd, host, stopped, unit } from '../observe/samples.ts'

const of = cluster()
const formed = { kind: 'formed', token: 't', clusterId: 'cc' } as const

/** All members are healthy and node1 is the leader, except for the given `others`. */
function observed(others: Record<string, ObservedHost> = {}): ObservedState {
  return { hosts: new Map(of.nodes.map(({ name }) => [name, others[name] ?? host(of, name)])) }
}

function waves(whole: boolean, from: ObservedState) {
  const [stage] = stop({ whole }).stages
  return allWaves(stage!, desiredState(of, from, formed), from)
}

const hosts = (whole: boolean, from: ObservedState): string[][] =>
  waves(whole, from).map((wave) => wave.map((each) => each.host))
const provider = (recorded?: OperationRecord) => stopProvider(of, new Set(['node1', 'node2']), recorded)

describe('a stop of the whole cluster', () => {
  test('stops all followers at once, then the leader, without a transfer of leadership', () => {
    expect(hosts(true, observed())).toEqual([['node2', 'node3'], ['node1']])
    for (const { takesDown, script } of waves(true, observed()).flat())
      expect([takesDown, script.args?.[0]]).toEqual([undefined, ''])
  })

  test('stops all members at once if there is no leader, also crashing ones', () => {
    const leaderless = etcd(of, 'node1', { healthy: false }, { leader: undefined })
    const looping = host(of, 'node3', { process: undefined, etcd: undefined, unit: unit({ active: 'activating' }) })
    const from = observed({
      node1: host(of, 'node1', { etcd: leaderless }),
      node2: stopped(of, 'node2'),
      node3: looping,
    })
    expect(hosts(true, from)).toEqual([['node1', 'node3']])
  })

  test('changes nothing if all members are stopped', () => {
    const from = observed(Object.fromEntries(of.nodes.map(({ name }) => [name, stopped(of, name)])))
    expect(hosts(true, from)).toEqual([])
    expect(hosts(false, from)).toEqual([])
  })

  test('shows the quorum arithmetic in its question', () => {
    expect(arithmeticOfAll(of, observed({ node3: stopped(of, 'node3') }))).toBe('2 of 3 voters are healthy')
  })
})

describe('a stop of some members', () => {
  test('stops one member in each wave: unhealthy members first, and the leader last, after it transferred its leadership', () => {
    const sick = host(of, 'node3', { etcd: etcd(of, 'node3', { healthy: false }) })
    const all = waves(false, observed({ node3: sick }))
    expect(all.map((wave) => wave.map(({ takesDown }) => takesDown))).toEqual([['node3'], ['node2'], ['node1']])
    const narrowed = stopInTurn.next(desiredState(of, observed(), formed), observed())
    expect(narrowed.map(({ host: name, script }) => [name, script.args?.[0]])).toEqual([
      ['node2', ''],
      ['node3', ''],
      ['node1', 'b2=10.0.0.2:2380 c3=10.0.0.3:2380'],
    ])
  })

  test('refuses the second of three members with the quorum arithmetic, unless the user allows it', () => {
    const from = observed({ node1: stopped(of, 'node1') })
    const [change] = waves(false, from).flat()
    const refusal = refusalOf(provider().guard(change!, desiredState(of, from, formed), from))
    expect(refusal).toMatchObject({
      allowable: true,
      error: {
        exitCode: 3,
        answered: 'node1 is down; stopping node2 would leave 1 of 3 voters, but the quorum is 2',
      },
    })
  })

  test('accepts the first of three members', () => {
    const [change] = waves(false, observed()).flat()
    expect(provider().guard(change!, desiredState(of, observed(), formed), observed())).toBeUndefined()
  })
})

describe('the checks before a stop', () => {
  const found = (from: ObservedState, recorded?: OperationRecord) =>
    provider(recorded)
      .check(from)
      .map(({ error, warning }) => [error.host, warning])

  test('only warn of an unreachable host', () => {
    expect(found(observed())).toEqual([])
    expect(found(observed({ node3: away }))).toEqual([['node3', true]])
  })

  test('fail if no host answers', () => {
    expect(found(observed({ node1: away, node2: away, node3: away })).map(([, warning]) => warning)).toEqual([
      undefined,
      undefined,
      undefined,
    ])
  })

  test('fail for a selected host with a member of another cluster', () => {
    const foreign: Partial<ReachedHost> = { formed: { cluster: 'other', clusterId: 'dd', token: 't', formedAt: '' } }
    expect(found(observed({ node2: host(of, 'node2', foreign) }))).toEqual([['node2', undefined]])
    expect(found(observed({ node3: host(of, 'node3', foreign) }))).toEqual([])
  })

  test('fail during an unfinished operation', () => {
    const operation: OperationRecord = { name: 'change-ip', args: {}, since: '', controller: '', finish: 'x', told: [] }
    expect(found(observed(), operation)).toEqual([[undefined, undefined]])
  })
})

describe('start', () => {
  const all = new Set(of.nodes.map(({ name }) => name))
  const none = observed(Object.fromEntries(of.nodes.map(({ name }) => [name, stopped(of, name)])))

  test('starts all members at once, because a single one would wait for the others, and writes no file', () => {
    const planned = allWaves(start.stages[0]!, desiredState(of, none, formed), none)
    expect(planned.map((wave) => wave.map(({ host: name, what }) => `${name}: ${what}`))).toEqual([
      ['node1: start the member', 'node2: start the member', 'node3: start the member'],
    ])
    expect(planned.flat().flatMap(({ script }) => script.files ?? [])).toEqual([])
  })

  test('reverts a stop: the predicted state is a healthy cluster', () => {
    const rests = waves(true, observed())
      .flat()
      .reduce((state, change) => change.predict(state), observed())
    for (const name of all) expect(reached(rests, name)?.process).toBeUndefined()
    const planned = allWaves(start.stages[0]!, desiredState(of, rests, formed), rests)
    const runs = planned.flat().reduce((state, change) => change.predict(state), rests)
    for (const name of all) expect(reached(runs, name)?.etcd?.healthy).toBe(true)
  })

  test('refuses one of three members with the quorum arithmetic, because it would wait forever', () => {
    expect(errorsOf(checkStartQuorum(of, none, new Set(['node1'])))[0]).toMatchObject({
      exitCode: 3,
      answered: '1 of 3 voters would run, but the quorum is 2',
    })
    expect(errorsOf(checkStartQuorum(of, none, new Set(['node1', 'node2'])))[0]).toBeUndefined()
    expect(errorsOf(checkStartQuorum(of, none, all))[0]).toBeUndefined()
    const one = observed({ node2: stopped(of, 'node2'), node3: stopped(of, 'node3') })
    expect(errorsOf(checkStartQuorum(of, one, new Set(['node2'])))[0]).toBeUndefined()
  })

  test('counts one voter less only if the node of an unfinished operation is among them', () => {
    const two = { ...of, nodes: of.nodes.slice(0, 2) }
    const problems = (node: string) => {
      const operation = { name: 'member remove', args: { node }, finish: 'x', since: '', controller: '', told: [] }
      const hosts = new Map(two.nodes.map(({ name }) => [name, { ...stopped(of, name), operation }]))
      return checkStartQuorum(two, { hosts }, new Set(['node1']))
    }
    expect(problems('node2')).toEqual([])
    expect(problems('node3')).toHaveLength(1)
  })

  test('does not count unreachable hosts', () => {
    const lost = { hosts: new Map([...none.hosts, ['node2', away] as const, ['node3', away] as const]) }
    expect(errorsOf(checkStartQuorum(of, lost, all))[0]?.answered).toMatch(
      /^1 of 3 voters would run.*; node2, node3 cannot be reached$/,
    )
  })

  test('suggests a start by hand only on hosts that answer', () => {
    const lost = { hosts: new Map([...none.hosts, ['node2', away] as const, ['node3', away] as const]) }
    const advice = (targets: ReadonlySet<string>): string | undefined =>
      errorsOf(checkStartQuorum(of, lost, targets))[0]?.next.at(-1)
    expect(advice(all)).toContain('exec --sudo --on node1 -- systemctl start')
    expect(advice(new Set(['node2']))).toBe('repair the hosts that cannot be reached')
  })
})
