import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { DesiredFile } from '#desired/file.ts'
import type { DesiredMember, DesiredState } from '#desired/state.ts'
import { allWaves, stageAt } from '#engine/plan.ts'
import { checkOutdated, checkUpgrade } from '#features/upgrade/checks.ts'
import { snapshotStage } from '#features/upgrade/force-raft-snapshot.ts'
import { readUpgrade, type ObservedUpgrade } from '#features/upgrade/probe.ts'
import { stageBinaries } from '#features/upgrade/stage-binaries.ts'
import { upgradeMembers } from '#features/upgrade/steps.ts'
import {
  retargetedUpgradePath,
  upgradePathArguments,
  recordedUpgradePath,
  upgradePathTo,
} from '#features/upgrade/upgrade-path.ts'
import type { Cluster } from '#inventory/model.ts'
import { withHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import upgrade from '../../../../playbooks/upgrade.ts'
import { coded } from '../../../facts.ts'
import { desiredState } from '../../desired/samples.ts'
import { errorsOf } from '../../errors-of.ts'
import { cluster, etcd, host, stopped } from '../../observe/samples.ts'
import { bootstrapped } from '../../steps/quorum-states.ts'

const next = cluster({ version: '3.7.5' })
const old = cluster({ version: '3.6.18' })

/** All members run 3.6.18, except for the given parts. */
function members(parts: Partial<ReachedHost> = {}, of: Cluster = next, version = '3.6.18'): ObservedState {
  const observed = { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name)])) }
  const runs = desiredState(old, observed, bootstrapped)
  const hosts = of.nodes.map(({ name }): [string, ReachedHost] => {
    const environment = runs.members.get(name)?.environment ?? {}
    return [
      name,
      host(of, name, {
        process: { executable: '/opt/etcd/bin/etcd', upS: 9, environment },
        etcd: etcd(of, name, {}, { version }),
        ...asked({}),
        ...parts,
      }),
    ]
  })
  return { hosts: new Map(hosts) }
}

function asked(parts: Partial<ObservedUpgrade>): Pick<ReachedHost, 'upgrade'> {
  return { upgrade: { snapshotIndex: 0n, waiting: undefined, installed: '3.6.18', freeKiB: 2 ** 20, ...parts } }
}

function desiredOf(observed: ObservedState): DesiredState {
  const desired = desiredState(next, observed, bootstrapped)
  const binary = (name: string): DesiredFile => ({
    path: `/opt/etcd/bin/${name}`,
    mode: 0o755,
    owner: 'root',
    group: 'root',
    shows: 'binary',
    content: { kind: 'file', path: name, size: 1, sha256: 'ab'.repeat(32) },
  })
  const withBinaries = [...desired.members].map(([name, member]): [string, DesiredMember] => [
    name,
    { ...member, binaries: [binary('etcd'), binary('etcdctl')] },
  ])
  return { ...desired, members: new Map(withBinaries) }
}

function planned(past: bigint | undefined, observed: ObservedState): string[][] {
  const { stages } = upgrade(past === undefined ? {} : { past })
  const desired = desiredOf(observed)
  const first = stageAt(stages, desired, observed)
  let now = observed
  return stages.slice(first).flatMap((stage) => {
    const waves = allWaves(stage, desired, now)
    now = waves.flat().reduce((state, change) => change.predict(state), now)
    // The sample hosts have no directories.
    return waves.map((wave) =>
      wave.flatMap(({ host: name, what }) => (what === 'create directories' ? [] : `${name}: ${what}`)),
    )
  })
}

describe('the order of an upgrade', () => {
  test('stages the binaries on all hosts first, then upgrades one member at a time, and the leader node1 last', () => {
    expect(planned(undefined, members())).toEqual([
      next.nodes.map(({ name }) => `${name}: push etcd, etcdctl 3.7.5 beside those in use`),
      ['node2: restart the member with etcd 3.7.5'],
      ['node3: restart the member with etcd 3.7.5'],
      ['node1: restart the member with etcd 3.7.5'],
      [
        ...next.nodes.map(({ name }) => `${name}: install /usr/local/bin/etcdctl, /usr/local/bin/etcdutl`),
        ...next.nodes.map(({ name }) => `${name}: install the timers for backups`),
        'node1: save the first backup',
      ],
    ])
  })

  test('waits for no snapshot of a member that runs another patch of the next minor version', () => {
    expect(snapshotStage(100n, []).reached?.(desiredOf(members()), members({}, next, '3.7.1'))).toBe(true)
  })

  test('lets every member take a snapshot first if the next minor version cannot read old log entries', () => {
    const waves = planned(100n, members())
    expect(waves.slice(1, 5)).toEqual([
      ['node2: restart the member'],
      ['node3: restart the member'],
      ['node1: restart the member'],
      next.nodes.map(({ name }) => `${name}: grant unused leases`),
    ])
    expect(waves).toHaveLength(9)
    expect(planned(100n, members(asked({ snapshotIndex: 100n })))).toHaveLength(5)
  })

  test('upgrades a stopped member directly if this restores the quorum', () => {
    const { hosts } = members()
    const down = (name: string): [string, ReachedHost] => [name, { ...stopped(next, name), ...asked({}) }]
    const one: ObservedState = { hosts: new Map([...hosts, down('node3')]) }
    expect(planned(undefined, one)[1]).toEqual(['node3: restart the member with etcd 3.7.5'])
    // Quorum is lost, perhaps because of the old release.
    const two: ObservedState = { hosts: new Map([...hosts, down('node2'), down('node3')]) }
    expect(planned(undefined, two)[1]).toEqual(['node2: restart the member with etcd 3.7.5'])
    const all: ObservedState = { hosts: new Map(next.nodes.map(({ name }) => down(name))) }
    expect(planned(undefined, all)[1]).toEqual(next.nodes.map(({ name }) => `${name}: start the member`))
  })
})

test('a stopped member with damaged binaries gets new ones before its restart', () => {
  const { hosts } = members({}, next, '3.7.5')
  const sums = { type: 'file', mode: 0o644, owner: 'root', group: 'root', size: 1, modifiedS: 0 } as const
  const files = new Map([[layoutOf(next).binarySums, { ...sums, text: '# etcd 3.7.5\n' }]])
  const down: ReachedHost = { ...stopped(next, 'node3'), ...asked({ installed: '3.7.5' }), files }
  const waves = planned(undefined, { hosts: new Map([...hosts, ['node3', down]]) })
  expect(
    waves
      .flat()
      .filter((each) => each.startsWith('node3'))
      .slice(0, 2),
  ).toEqual(['node3: push etcd, etcdctl 3.7.5 beside those in use', 'node3: restart the member with etcd 3.7.5'])
})

test('the upgrade path is the same after it was written to the record and read again', () => {
  const way = upgradePathTo(next, members())
  expect(way).toEqual({ from: '3.6.18', to: '3.7.5', past: 100n })
  expect(
    recordedUpgradePath({ args: JSON.parse(JSON.stringify(upgradePathArguments(way!))) as Record<string, unknown> }),
  ).toEqual(way)
  expect(upgradePathTo(old, members())).toBeUndefined()
})

describe('a member that fails to start with the next minor version', () => {
  const adviceFor = (observed: ObservedState, stdout: string): string => {
    const desired = desiredOf(observed)
    const change = upgradeMembers.next(desired, observed).find(({ host: name }) => name === 'node3')
    return [change?.explain?.({ stdout, stderr: '', code: 1 }).next ?? []].flat().join('\n')
  }
  const asOthers = members()
  const last = ['node1', 'node2'].reduce(
    (observed, name) => withHost(observed, name, () => ({ etcd: etcd(next, name, {}, { version: '3.7.5' }) })),
    asOthers,
  )

  test('gets the advice to roll back only if this is still possible', () => {
    expect(adviceFor(asOthers, '')).toMatch(/etcd-deploy upgrade 3\.6\.18/)
    expect(adviceFor(last, '#@ rolled-back healthy')).toMatch(/etcd-deploy upgrade 3\.6\.18/)
    expect(adviceFor(last, '')).toMatch(/member remove node3/)
    expect(adviceFor(last, '')).not.toMatch(/upgrade 3\.6\.18/)
  })
})

describe('another release during an upgrade', () => {
  const way = { from: '3.6.18', to: '3.7.5' }
  const all = members({ etcd: etcd(next, 'node2', {}, { version: '3.7.5' }) })
  const one = withHost(all, 'node1', () => ({ etcd: etcd(next, 'node1', {}, { version: '3.6.18' }) }))

  test('can be the old one as long as a reachable member runs the old minor version', () => {
    expect(retargetedUpgradePath(way, old, one)).toEqual({ from: '3.7.5', to: '3.6.18' })
    expect(retargetedUpgradePath(way, old, all)).toBeUndefined()
    expect(
      retargetedUpgradePath(
        way,
        old,
        withHost(one, 'node1', () => ({ etcd: undefined })),
      ),
    ).toBeUndefined()
  })

  test('can be the new one again after a rollback, with a new log snapshot', () => {
    expect(retargetedUpgradePath({ from: '3.7.5', to: '3.6.18' }, next, one)).toEqual({ ...way, past: 100n })
  })

  test('can be another one of the new minor version, but not of a third one', () => {
    const begun = { ...way, past: 50n }
    expect(retargetedUpgradePath(begun, cluster({ version: '3.7.6' }), one)).toEqual({
      from: '3.6.18',
      to: '3.7.6',
      past: 50n,
    })
    expect(retargetedUpgradePath(way, cluster({ version: '3.5.37' }), one)).toBeUndefined()
  })
})

describe('checkUpgrade', () => {
  const messages = (of: Cluster, observed: ObservedState): string[] =>
    errorsOf(checkUpgrade(of, observed)).map(({ message }) => message)

  test('accepts a healthy cluster', () => {
    expect(checkUpgrade(next, members())).toEqual([])
  })

  test('refuses to skip a minor version', () => {
    expect(messages(next, members({}, next, '3.5.37'))).toEqual([expect.stringMatching(/more than one minor release/)])
  })

  test('refuses an unhealthy member', () => {
    const observed = { hosts: new Map(members().hosts).set('node3', stopped(next, 'node3')) }
    expect(errorsOf(checkUpgrade(next, observed))).toMatchObject([{ host: 'node3', exitCode: 3 }])
  })

  test('refuses enable-v2 only from 3.5 to 3.6', () => {
    const process = { executable: '', upS: 9, environment: { ETCD_ENABLE_V2: 'true' } }
    const from = members({ process }, next, '3.5.37')
    expect(messages(old, from)).toEqual(next.nodes.map(() => expect.stringMatching(/enable-v2/) as string))
    expect(messages(cluster({ version: '3.5.37' }), from)).toEqual([])
  })

  test('refuses a host without the new release if the user installs the binaries', () => {
    const installed = cluster({ version: '3.6.19', binaries: { installed: '/usr/bin' } })
    expect(messages(installed, members(asked({}), installed))).toHaveLength(3)
    expect(messages(installed, members(asked({ installed: '3.6.19' }), installed))).toEqual([])
  })

  test('refuses installed binaries if members must first restart with the old release', () => {
    const installed = cluster({ version: '3.7.5', binaries: { installed: '/usr/bin' } })
    expect(messages(installed, members(asked({ installed: '3.7.5' }), installed))).toEqual(
      next.nodes.map(() => expect.stringMatching(/restarts each member with its old release/) as string),
    )
  })

  test('checkOutdated refuses a downgrade that only the inventory requests', () => {
    const newer = members({ etcd: etcd(old, 'node1', {}, { version: '3.6.19' }) }, old)
    expect(checkOutdated(old, newer)).toHaveLength(3)
    expect(checkOutdated(next, newer)).toEqual([])
  })

  test('refuses too little free disk space', () => {
    const [problem] = checkUpgrade(next, members(asked({ freeKiB: 200 * 1024 })))
    expect(problem?.error).toMatchObject(coded('disk-full', '200 MiB', '300 MiB'))
  })
})

describe('stageBinaries', () => {
  const whats = (parts: Partial<ObservedUpgrade>, pushed: string): string[] => {
    const sums = { type: 'file', mode: 0o644, owner: 'root', group: 'root', size: 1, modifiedS: 0 } as const
    const files = new Map([[layoutOf(next).binarySums, { ...sums, text: `# etcd ${pushed}\n` }]])
    const observed = members({ ...asked(parts), files })
    return stageBinaries
      .next(desiredOf(observed), observed)
      .flatMap(({ host: name, what }) => (name === 'node1' ? [what] : []))
  }

  test.each<[string, Partial<ObservedUpgrade>, string, RegExp[]]>([
    ['pushes missing binaries', {}, '3.6.18', [/^push etcd, etcdctl 3.7.5/]],
    ['pushes again after an interrupted push', { waiting: 'partly' }, '3.6.18', [/^push/]],
    ['needs no change if all are staged', { waiting: '3.7.5' }, '3.6.18', []],
    [
      'installs the rest if a boot interrupted the installation',
      { waiting: '3.7.5', installed: '3.7.5' },
      '3.6.18',
      [/^install the remaining/],
    ],
    ['pushes after a rollback without the old checksums', { installed: '3.6.18' }, '3.7.5', [/^push/]],
    [
      'removes staged binaries that are no longer needed',
      { waiting: 'partly', installed: '3.7.5' },
      '3.7.5',
      [/^remove/],
    ],
    ['needs no change if the release is in use', { installed: '3.7.5' }, '3.7.5', []],
  ])('%s', (_, parts, pushed, expected) => {
    expect(whats(parts, pushed)).toEqual(expected.map((what) => expect.stringMatching(what) as string))
  })
})

test('readUpgrade parses the output of the probe', () => {
  const read = (stdout: string) => readUpgrade({ code: 0, stdout, firstLineAtMs: 0 })
  const lines = [
    'snapshot 0000000000000002-00000000000186a3.snap',
    'waiting 3.7.5',
    'installed 3.6.18',
    'free 9',
    'free 7',
  ]
  const whole = { snapshotIndex: 100_003n, waiting: '3.7.5', installed: '3.6.18', freeKiB: 7 }
  expect(read(`${lines.join('\n')}\n`)).toEqual(whole)
  expect(read('snapshot *.snap\n')).toMatchObject({ snapshotIndex: 0n, waiting: undefined, installed: undefined })
})
