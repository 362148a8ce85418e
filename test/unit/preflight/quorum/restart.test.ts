import { describe, expect, test } from 'vitest'

import type { Change } from '#engine/playbook.ts'
import { refusalOn } from '#engine/problem.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { guard } from '#preflight/quorum/restart.ts'
import { refusalsOfFullStop, stopChecks } from '#preflight/quorum/stop-checks.ts'
import { errorsOf, refusalOf } from '../../errors-of.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'

const three = ofSize(3)

function ofSize(size: number): Cluster {
  const names = Array.from({ length: size }, (_, at) => at + 1)
  return cluster({ nodes: Object.fromEntries(names.map((n) => [`node${n}`, { address: `10.0.0.${n}` }])) })
}

function restart(name: string): Change<ObservedState> {
  const script = { text: '' }
  return {
    host: name,
    what: 'restart the member',
    why: 'new settings',
    takesDown: name,
    script,
    timeoutMs: 1,
    predict: (observed) => observed,
  }
}

/** Healthy members, except the given ones. `members` is etcd's own list. */
function observed(of: Cluster, others: Record<string, ObservedHost> = {}, members = memberEntries(of)): ObservedState {
  return {
    hosts: new Map(
      of.nodes.map(({ name }) => {
        const memberId = members.find((member) => member.name === name)?.id ?? ''
        return [name, others[name] ?? host(of, name, { etcd: etcd(of, name, { members }, { memberId }) })] as const
      }),
    ),
  }
}

const down = (name: string): ObservedHost => stopped(three, name)
/** Its process runs, but does not answer, so it is unknown whether it votes. */
const hung = (name: string): ObservedHost => host(three, name, { etcd: undefined })

describe('a member may be stopped', () => {
  test.each<[string, string, Record<string, ObservedHost>]>([
    ['if all members are healthy', 'node1', {}],
    ['if it is down itself', 'node3', { node3: down('node3') }],
    ['if it is down itself, even without quorum', 'node3', { node2: down('node2'), node3: down('node3') }],
    ['if its vote is unknown, but the others are a majority', 'node3', { node3: hung('node3') }],
  ])('%s', (_, name, others) => {
    expect(guard(three, restart(name), observed(three, others))).toBeUndefined()
  })

  test('if it is a learner, which has no vote', () => {
    const members = memberEntries(three).map((member) => ({ ...member, isLearner: member.name === 'node3' }))
    expect(guard(three, restart('node3'), observed(three, {}, members))).toBeUndefined()
    // A learner cannot replace a voter in the count either.
    expect(refusalOf(guard(three, restart('node1'), observed(three, {}, members)))).toMatchObject({ allowable: true })
  })
})

describe('a member may not be stopped, with exit code 3 and the arithmetic', () => {
  test.each<[string, string, Record<string, ObservedHost>, string]>([
    ['another member is down', 'node1', { node3: down('node3') }, 'node3 is down'],
    ['the host of another member is unreachable', 'node1', { node3: away }, 'the health of node3 is unknown'],
    ['another member does not answer', 'node1', { node3: hung('node3') }, 'the health of node3 is unknown'],
  ])('if %s, and no flag allows it', (_, name, others, arithmetic) => {
    const refusal = refusalOf(guard(three, restart(name), observed(three, others)))
    expect(refusal).toMatchObject({
      allowable: false,
      error: {
        exitCode: 3,
        host: name,
        tried: 'restart the member (new settings)',
        answered: `${arithmetic}; stopping node1 would leave 1 of 3 voters, but the quorum is 2`,
      },
    })
    expect(refusal?.error.next.join()).not.toMatch(/--allow-downtime/)
  })

  test.each([1, 2])('a member of %i voters may be stopped only with --allow-downtime', (size) => {
    const of = ofSize(size)
    expect(refusalOf(guard(of, restart('node1'), observed(of)))).toMatchObject({
      allowable: true,
      error: { exitCode: 3, next: ['allow the interruption with --allow-downtime'] },
    })
  })

  test('a member whose vote is unknown may be stopped only with --allow-downtime while another is down', () => {
    const others = { node2: down('node2'), node3: hung('node3') }
    expect(refusalOf(guard(three, restart('node3'), observed(three, others)))).toMatchObject({
      allowable: true,
      error: { message: expect.stringContaining('is unknown') },
    })
  })

  test('if no member answers, the advice is to restart all together, as a single one could not connect again', () => {
    const others = { node1: hung('node1'), node2: hung('node2'), node3: hung('node3') }
    expect(refusalOf(guard(three, restart('node3'), observed(three, others)))).toMatchObject({
      allowable: true,
      error: { next: expect.arrayContaining([expect.stringMatching(/etcd-deploy stop, then etcd-deploy up$/)]) },
    })
  })

  test('counts the voters of etcd, not the nodes of the inventory', () => {
    const strangers = ['node4', 'node5'].map((name): MemberEntry => {
      return { id: name, name, peerUrls: [`http://${name}:2380`], clientUrls: [], isLearner: false }
    })
    expect(guard(three, restart('node1'), observed(three, {}, [...memberEntries(three), ...strangers]))).toMatchObject({
      error: {
        answered:
          'the health of node4, node5 is unknown; stopping node1 would leave 2 of 5 voters, but the quorum is 3',
      },
    })
  })
})

describe('while the alarm CORRUPT is active', () => {
  const alarmed = (text: string, others: Record<string, ObservedHost> = {}) =>
    observed(three, {
      ...Object.fromEntries(
        three.nodes.map(({ name }) => [name, host(three, name, { etcd: etcd(three, name, {}, { errors: [text] }) })]),
      ),
      ...others,
    })

  test.each(['alarm:CORRUPT ', 'memberID:161 alarm:CORRUPT '])('no healthy member may be stopped: %s', (text) => {
    expect(refusalOf(guard(three, restart('node1'), alarmed(text)))).toMatchObject({
      allowable: false,
      error: { exitCode: 3, host: 'node1', message: expect.stringContaining('CORRUPT') },
    })
  })

  test('an operation that restarts members is refused before it starts, even with --allow-downtime', () => {
    const checks = stopChecks.filter(({ mayClearUp }) => mayClearUp !== true)
    expect(refusalOf(guard(three, restart('node1'), alarmed('alarm:CORRUPT '), checks))).toMatchObject({
      allowable: false,
    })
    expect(guard(three, restart('node1'), observed(three), checks)).toBeUndefined()
  })

  test('a check that consent overrides does not hide the alarm, even if it comes first in the list', () => {
    const lenient = { check: () => refusalOn('node1', { message: 'lenient' })[0], consentOverrides: true }
    const refusal = guard(three, restart('node1'), alarmed('alarm:CORRUPT '), [lenient, ...stopChecks])
    expect(refusalOf(refusal)).toMatchObject({ allowable: false, error: { code: 'alarm-corrupt' } })
  })

  test('a stop of the whole cluster is refused while a member is healthy', () => {
    const names = three.nodes.map(({ name }) => name)
    const error = errorsOf(refusalsOfFullStop(three, names, alarmed('alarm:CORRUPT ')))[0]
    expect(error).toMatchObject({ exitCode: 3, answered: 'CORRUPT of no particular member' })
    expect(errorsOf(refusalsOfFullStop(three, names, observed(three)))[0]).toBeUndefined()
    expect(errorsOf(refusalsOfFullStop(three, names, alarmed('memberID:161 alarm:NOSPACE ')))[0]).toBeUndefined()
  })

  test('a stopped member may be started, and a full quota does not block the restart that raises it', () => {
    expect(guard(three, restart('node3'), alarmed('alarm:CORRUPT ', { node3: down('node3') }))).toBeUndefined()
    expect(guard(three, restart('node1'), alarmed('memberID:161 alarm:NOSPACE '))).toBeUndefined()
  })
})
