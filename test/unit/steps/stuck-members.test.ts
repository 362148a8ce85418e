import { describe, expect, test } from 'vitest'

import type { BootstrapState } from '#desired/formation.ts'
import type { DesiredState } from '#desired/state.ts'
import { allWaves } from '#engine/plan.ts'
import type { ReachedHost } from '#observe/state.ts'
import { start } from '#steps/start.ts'
import restart from '../../../playbooks/restart.ts'
import { cluster, etcd, host, unit } from '../observe/samples.ts'

const of = cluster()
const formed: BootstrapState = { kind: 'formed', token: 't', clusterId: 'cc' }

function desiredState(formation: BootstrapState = formed): DesiredState {
  const members = of.nodes.map((node) => [node.name, { node, environment: {} }] as const)
  return { cluster: of, formation, members: new Map(members) } as unknown as DesiredState
}

/** A member that runs, but is not healthy. */
function hanging(name: string, upS: number, active = 'active'): ReachedHost {
  const silent = etcd(of, name, { healthy: false, status: undefined, members: undefined })
  return host(of, name, { etcd: silent, unit: unit({ active }), process: { executable: '', upS, environment: {} } })
}

function observed(...hosts: [string, ReachedHost][]) {
  const others = of.nodes.map(({ name }): [string, ReachedHost] => [name, host(of, name)])
  return { hosts: new Map([...others, ...hosts]) }
}

describe('up', () => {
  const made = (now: ReturnType<typeof observed>, formation: BootstrapState = formed) =>
    start.next(desiredState(formation), now).map(({ host: name, what }) => `${name}: ${what}`)

  test.each<[string, number, string, string]>([
    ['was ready, and does not recover', 90, 'active', 'restart the member'],
    ['was ready, and may recover', 5, 'active', 'wait for the member'],
    ['starts, and may load its data', 90, 'activating', 'wait for the member'],
    ['has started for longer than it may', 9999, 'activating', 'restart the member'],
  ])('while the others have quorum, a member that %s', (_, upS, active, what) => {
    expect(made(observed(['node2', hanging('node2', upS, active)]))).toEqual([`node2: ${what}`])
  })

  test.each([
    [150, 'wait for the member'],
    [300, 'restart the member'],
  ])('the time to load a large database does not count, after %i s', (upS, what) => {
    const database = { type: 'file', mode: 0o600, owner: 'etcd', group: 'etcd', size: 1e9, modifiedS: 0 } as const
    const large = { ...hanging('node2', upS), files: new Map([['/var/lib/etcd/member/snap/db', database]]) }
    expect(made(observed(['node2', large]))).toEqual([`node2: ${what}`])
  })

  test('restarts no member of a formed cluster that only has no quorum', () => {
    const now = observed(['node2', hanging('node2', 90)], ['node3', hanging('node3', 90)])
    expect(made(now)).toEqual(['node2: wait for the member', 'node3: wait for the member'])
  })

  test('restarts all members of a cluster that never had a leader', () => {
    const names = of.nodes.map(({ name }) => name)
    const now = observed(...names.map((name): [string, ReachedHost] => [name, hanging(name, 90, 'activating')]))
    expect(made(now, { kind: 'bootstrap', token: 't' })).toEqual(names.map((name) => `${name}: restart the member`))
  })
})

describe('restart', () => {
  const waves = (now: ReturnType<typeof observed>) => {
    const [stage] = restart(Date.parse('2026-11-21T13:00:00Z')).stages
    return allWaves(stage!, desiredState(), now).map((wave) => wave.map(({ host: name, what }) => `${name}: ${what}`))
  }

  test('begins with the member that hangs, and does not wait for it', () => {
    expect(waves(observed(['node2', hanging('node2', 5)]))[0]).toEqual(['node2: restart the member'])
  })

  const names = of.nodes.map(({ name }) => name)

  test('restarts all members at once if none has a leader', () => {
    const leaderless = (name: string): ReachedHost =>
      host(of, name, { etcd: etcd(of, name, { healthy: false }, { leader: undefined }) })
    const now = observed(...names.map((name): [string, ReachedHost] => [name, leaderless(name)]))
    expect(waves(now)[0]).toEqual(names.map((name) => `${name}: restart the member`))
  })

  test('restarts members one at a time if none answers, as they may have quorum', () => {
    const now = observed(...names.map((name): [string, ReachedHost] => [name, hanging(name, 5)]))
    expect(waves(now)[0]).toEqual(['node1: restart the member'])
  })
})
