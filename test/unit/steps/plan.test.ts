import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { runsAsDesired } from '#desired/compare-process.ts'
import { onceInstalled } from '#desired/file.ts'
import { allWaves } from '#engine/plan.ts'
import type { Cluster } from '#inventory/model.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, withFiles, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { guard } from '#preflight/quorum/restart.ts'
import { restartStep } from '#steps/rolling-restart.ts'
import restart from '../../../playbooks/restart.ts'
import up from '../../../playbooks/up.ts'
import { runs } from '../../long-run.ts'
import { desiredState } from '../desired/samples.ts'
import { cluster, etcd, host, memberEntries, stopped, unit } from '../observe/samples.ts'

const [stage] = up.stages
if (stage === undefined) throw new Error('up has a stage')
const formed = { kind: 'formed', token: 't', clusterId: 'cc' } as const
const bootstrap = { kind: 'bootstrap', token: 't' } as const

/** A host without anything from etcd-deploy. */
function plain(of: Cluster, name: string): ReachedHost {
  const off = unit({ loaded: false, active: 'inactive', enabled: false })
  const accounts = { user: false, group: false, adminGroup: false }
  return { ...stopped(of, name), unit: off, accounts, dataEntries: [], formed: undefined }
}

function plainHosts(of: Cluster): ObservedState {
  return { hosts: new Map(of.nodes.map(({ name }) => [name, plain(of, name)])) }
}

/** Returns all waves of `up` for the observed hosts, and the predicted state after each wave. */
function walk(of: Cluster, observed: ObservedState, formation: typeof formed | typeof bootstrap = formed) {
  const waves = allWaves(stage!, desiredState(of, observed, formation), observed)
  const states = [observed]
  for (const wave of waves)
    states.push(wave.reduce((state, change) => change.predict(state), states.at(-1) ?? observed))
  return { waves, states, end: states.at(-1) ?? observed }
}

/** A cluster that matches its inventory. node1 is the leader, and each member ID is the name of the member. */
function running(of: Cluster): ObservedState {
  const { end } = walk(of, plainHosts(of), bootstrap)
  const hosts = new Map(
    of.nodes.map(({ name }) => {
      const on = reached(end, name)
      const members = memberEntries(of).map((member) => ({ ...member, id: member.name }))
      return [
        name,
        host(of, name, { ...on, etcd: etcd(of, name, { members }, { memberId: name, leader: 'node1' }) }),
      ] as const
    }),
  )
  return walk(of, { hosts }).end
}

test('binaries that are not downloaded yet are planned only once', () => {
  const of = cluster({ tls: { mode: 'mutual' } })
  const observed = plainHosts(of)
  const waves = allWaves(stage, desiredState(of, observed, bootstrap, { downloaded: false }), observed)
  const pushes = waves.flat().filter(({ what }) => what.startsWith('push etcd'))
  expect(pushes.map(({ host }) => host)).toEqual(['node1', 'node2', 'node3'])
})

test('etcdutl is pushed while members start, because no start needs it; etcdctl is pushed before', () => {
  const of = cluster({ tls: { mode: 'mutual' } })
  const observed = plainHosts(of)
  const desired = desiredState(of, observed, bootstrap, { downloaded: false })
  const members = new Map(
    [...desired.members].map(([name, member]) => {
      const etcdutl = member.binaries.slice(0, 1).map((etcd) => ({ ...etcd, path: layoutOf(of).etcdutl }))
      return [name, { ...member, binaries: member.binaries.concat(etcdutl) }] as const
    }),
  )
  const waves = allWaves(stage, { ...desired, members }, observed)
  const ofNode1 = waves.map((wave) => wave.filter(({ host }) => host === 'node1').map(({ what }) => what))
  expect(ofNode1[0]).toContain(`push etcd, etcdctl ${of.version}`)
  expect(ofNode1[1]).toEqual([
    `push etcdutl ${of.version} as the member starts`,
    'start the member',
    'install the timers for backups',
  ])
})

const settings = { 'heartbeat-interval': '200ms' }
const before = cluster({ tls: { mode: 'mutual' } })
const after = cluster({ tls: { mode: 'mutual' }, settings })

function withHost(
  observed: ObservedState,
  name: string,
  change: (on: ReachedHost) => Partial<ReachedHost>,
): ObservedState {
  const on = reached(observed, name)
  if (on === undefined) throw new Error(name)
  return { hosts: new Map([...observed.hosts, [name, { ...on, ...change(on) }]]) }
}

/** A member that was started by a bootstrap with an earlier inventory. */
function waitingForPeers(of: Cluster, name: string): ReachedHost {
  const on = reached(walk(of, plainHosts(of), bootstrap).states[2] ?? plainHosts(of), name)
  if (on === undefined) throw new Error(name)
  return { ...on, unit: { ...on.unit, active: 'activating', sub: 'start' }, etcd: undefined, formed: undefined }
}

/** A running member that reports no leader. */
function leaderless({ etcd: answered }: ReachedHost): Partial<ReachedHost> {
  return {
    etcd: answered && {
      ...answered,
      healthy: false,
      status: answered.status && { ...answered.status, leader: undefined },
    },
  }
}

describe('plan of up', () => {
  test('writes the files on all new hosts at once, then starts all members, which also writes the formed markers', () => {
    const { waves, end } = walk(before, plainHosts(before), bootstrap)
    expect(waves.map((wave) => [...new Set(wave.map(({ host: name }) => name))])).toEqual([
      ['node1', 'node2', 'node3'],
      ['node1', 'node2', 'node3'],
    ])
    expect(waves[1]?.map(({ what }) => what)).toEqual(
      ['start the member', 'install the timers for backups'].flatMap((what) => [what, what, what]),
    )
    expect(waves.flat().some(({ takesDown }) => takesDown !== undefined)).toBe(false)
    for (const { name } of before.nodes) expect(reached(end, name)?.formed?.token).toBe('t')
  })

  test('restarts all members of an unfinished bootstrap together, because a single one would wait for the others', () => {
    const stuck = { hosts: new Map(before.nodes.map(({ name }) => [name, waitingForPeers(before, name)] as const)) }
    const { waves } = walk(after, stuck, bootstrap)
    expect(waves.map((wave) => wave.map(({ what }) => what.split(' ')[0]))).toEqual([
      ['write', 'write', 'write'],
      ['restart', 'restart', 'restart'],
      ['record', 'record', 'record'],
    ])
    expect(waves.flat().some(({ takesDown }) => takesDown !== undefined)).toBe(false)
  })

  describe('a bootstrap that was interrupted before the formed markers were written', () => {
    const serving = running(before)
    const hosts = new Map(
      [...desiredState(before, serving, bootstrap).members].map(([name, { env }]) => {
        const on = reached(serving, name)!
        return [name, { ...on, formed: undefined, files: withFiles(on, [[env.path, onceInstalled(env)]]) }] as const
      }),
    )
    const at = layoutOf(before)
    const filesInFirstWave = (of: Cluster): string[][] =>
      walk(of, { hosts }, bootstrap).waves[0]?.map(({ script }) => (script.files ?? []).map(({ path }) => path)) ?? []

    test('resumes by writing the markers and the final environment files', () => {
      expect(filesInFirstWave(before)).toEqual(Array.from({ length: 3 }, () => [at.formed, at.env]))
    })

    test('writes changed settings only at the restart of each member, which can roll back', () => {
      expect(filesInFirstWave(after)).toEqual(Array.from({ length: 3 }, () => [at.formed]))
      const { waves } = walk(after, { hosts }, bootstrap)
      expect(waves.slice(1).map((wave) => wave.map(({ takesDown }) => takesDown))).toEqual([
        ['node2'],
        ['node3'],
        ['node1'],
      ])
    })
  })

  const stuckTogether = (parts: Partial<ReachedHost>): ObservedState => ({
    hosts: new Map(
      before.nodes.map(({ name }) => {
        const { formed } = reached(running(before), name) ?? {}
        return [name, { ...waitingForPeers(before, name), formed, ...parts }] as const
      }),
    ),
  })

  test('restarts all members of a formed cluster together if none has been ready since its start', () => {
    const { waves } = walk(after, stuckTogether({}))
    expect(waves.map((wave) => wave.map(({ what }) => what.split(' ')[0]))).toEqual([
      ['write', 'write', 'write'],
      ['restart', 'restart', 'restart'],
    ])
  })

  test('restarts members one at a time if they were ready and only have no leader at the moment', () => {
    const { waves } = walk(after, stuckTogether({ unit: unit({}) }))
    expect(waves.map((wave) => wave.map(({ takesDown }) => takesDown))).toEqual([['node1'], ['node2'], ['node3']])
  })

  test('restarts members one at a time if one of them was ready', () => {
    const ready = withHost(stuckTogether({}), 'node2', () => ({ unit: unit({}) }))
    const { waves } = walk(after, ready)
    expect(waves.flat().filter(({ takesDown }) => takesDown !== undefined)).toHaveLength(3)
  })

  test('is empty if the cluster matches the inventory', () => {
    expect(walk(before, running(before)).waves).toEqual([])
  })

  test('changes settings of one member in each wave, transfers the leadership, restarts the leader last, and shows the diff', () => {
    const { waves } = walk(after, running(before))
    expect(waves.map((wave) => wave.map(({ takesDown }) => takesDown))).toEqual([['node2'], ['node3'], ['node1']])
    const [transferees, diffs] = [
      waves.flat().map(({ script }) => script.args?.[0]),
      waves.flat().map(({ diff }) => diff),
    ]
    expect(transferees).toEqual(['', '', expect.stringMatching(/^node2\b.* node3\b/)])
    for (const diff of diffs) expect(diff).toMatch(/^\+ETCD_HEARTBEAT_INTERVAL=200$/m)
  })

  test('replaces the files of a running member only at its restart', () => {
    const [first] = walk(after, running(before)).waves
    expect(first?.flatMap(({ script }) => (script.files ?? []).map(({ path }) => path))).toEqual(['/etc/etcd/etcd.env'])
    expect(first?.map(({ host: name }) => name)).toEqual(['node2'])
  })

  test('changes stopped members first, then unhealthy ones', () => {
    const unhealthy = withHost(running(before), 'node3', leaderless)
    expect(walk(after, unhealthy).waves.map(([change]) => change?.takesDown)).toEqual(['node3', 'node2', 'node1'])
    const down = withHost(running(before), 'node3', (on) => ({
      process: undefined,
      etcd: undefined,
      unit: { ...on.unit, active: 'inactive' },
    }))
    const { waves } = walk(after, down)
    expect(
      waves.map((wave) =>
        wave.map(
          (change) => `${change.host} ${change.takesDown === undefined ? change.what.split(' ')[0] : 'restart'}`,
        ),
      ),
    ).toEqual([['node3 write'], ['node3 start'], ['node2 restart'], ['node1 restart']])
  })

  test.each<[string, Record<string, string>, boolean]>([
    ['only initial-*, which etcd ignores once it has data', { ETCD_INITIAL_CLUSTER_STATE: 'new' }, false],
    ['another unit', { DEPLOYED_UNIT: 'former' }, true],
    ['another CA bundle, which etcd reads only at its start', { DEPLOYED_TRUST: 'former' }, true],
    ['a removed variable', { ETCD_DEBUG: 'true' }, true],
  ])('if the process differs by %s, needs a restart: %s', (_, environment, restarts) => {
    const differs = withHost(running(before), 'node2', ({ process: runs }) => ({
      process: runs && { ...runs, environment: { ...runs.environment, ...environment } },
    }))
    expect(
      walk(before, differs)
        .waves.flat()
        .map(({ takesDown }) => takesDown),
    ).toEqual(restarts ? ['node2'] : [])
  })

  test('installs a new certificate without a restart, because etcd reads it at every handshake', () => {
    const without = withHost(running(before), 'node2', ({ files }) => ({
      files: new Map([...files].filter(([path]) => !path.includes('/server.'))),
    }))
    const { waves } = walk(before, without)
    expect(waves.flat().map(({ host: name, takesDown }) => [name, takesDown])).toEqual([['node2', undefined]])
  })
})

test('restart plans all members that were started before, one in each wave, the leader last', () => {
  const observed = running(before)
  const [restartStage] = restart((reached(observed, 'node1')?.clock.latestMs ?? 0) + 1).stages
  const waves = allWaves(restartStage!, desiredState(before, observed, formed), observed)
  expect(waves.map((wave) => wave.map(({ takesDown }) => takesDown))).toEqual([['node2'], ['node3'], ['node1']])
})

test('without quorum, a stopped member gets its turn before one that still runs', () => {
  const { hosts } = running(before)
  const [node1, node3] = [reached({ hosts }, 'node1')!, reached({ hosts }, 'node3')!]
  const observed = {
    hosts: new Map(hosts)
      .set('node1', { ...node1, etcd: { ...node1.etcd!, healthy: false } })
      .set('node3', { ...node3, process: undefined, etcd: undefined }),
  }
  const step = restartStep({ name: 'restart', reasonFor: () => 'requested', replaces: () => [] })
  const changes = step.next(desiredState(before, observed, formed), observed)
  expect(changes.map(({ host: name }) => name)).toEqual(['node3', 'node1', 'node2'])
})

describe('from any mixture of states', () => {
  const sizes = fc.constantFrom(1, 3, 5)
  const ofSize = (size: number, parts: Record<string, unknown> = {}) =>
    cluster({
      nodes: Object.fromEntries(
        Array.from({ length: size }, (_, n) => [`node${n + 1}`, { address: `10.0.0.${n + 1}` }]),
      ),
      ...parts,
    })

  /** States of a member after an interruption, a manual change or a fault. */
  const faults: Record<string, (on: ReachedHost, changed: ReachedHost) => ReachedHost> = {
    none: (on) => on,
    stopped: (on) => ({ ...on, process: undefined, etcd: undefined, unit: { ...on.unit, active: 'inactive' } }),
    'crashing repeatedly': (on) => ({
      ...on,
      process: undefined,
      etcd: undefined,
      unit: { ...on.unit, active: 'activating' },
    }),
    unhealthy: (on) => ({ ...on, ...leaderless(on) }),
    'written, not restarted': (on, changed) => ({ ...on, files: changed.files }),
    'restarted, not written': (on, changed) => ({ ...on, process: changed.process }),
    done: (_, changed) => changed,
    'not enabled': (on) => ({ ...on, unit: { ...on.unit, enabled: false } }),
    'not reloaded': (on) => ({ ...on, unit: { ...on.unit, needsReload: true } }),
    'without marker': (on) => ({ ...on, formed: undefined }),
    'without accounts': (on) => ({ ...on, accounts: { user: true, group: true, adminGroup: false } }),
    'files missing': (on) => ({ ...on, files: new Map([...on.files].filter((_, index) => index % 3 > 0)) }),
  }

  const mixtures = sizes.chain((size) =>
    fc.record({
      size: fc.constant(size),
      faults: fc.array(fc.array(fc.constantFrom(...Object.keys(faults)), { maxLength: 3 }), {
        minLength: size,
        maxLength: size,
      }),
      changes: fc.boolean(),
    }),
  )

  test('every plan ends with all members in the desired state, and passes the quorum check', async () => {
    await fc.assert(
      fc.property(mixtures, ({ size, faults: chosen, changes }) => {
        const [old, next] = [ofSize(size), ofSize(size, changes ? { settings } : {})]
        const [start, target] = [running(old), running(next)]
        const hosts = new Map(
          old.nodes.map(({ name }, index) => {
            const [on, changed] = [reached(start, name), reached(target, name)]
            if (on === undefined || changed === undefined) throw new Error(name)
            return [
              name,
              (chosen[index] ?? []).reduce((state, fault) => faults[fault]?.(state, changed) ?? state, on),
            ] as const
          }),
        )
        const { waves, states, end } = walk(next, { hosts })
        for (const [index, wave] of waves.entries()) {
          const down = wave.filter(({ takesDown }) => takesDown !== undefined)
          expect(down.length).toBeLessThanOrEqual(1)
          for (const change of down) {
            const refusal = guard(next, change, states[index] ?? end)
            // The command asks before it restarts the only member of a cluster.
            if (size > 1) expect(refusal, `${change.host} in wave ${index}`).toBeUndefined()
          }
        }
        const desired = desiredState(next, end, formed)
        for (const { name } of next.nodes) {
          const [on, member] = [reached(end, name), desired.members.get(name)]
          expect(isHealthy(on)).toBe(true)
          expect(on?.process && member && runsAsDesired(on.process, member)).toBe(true)
        }
      }),
      { numRuns: runs(150) },
    )
  })
})
