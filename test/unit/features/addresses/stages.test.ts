import { expect, test } from 'vitest'

import { leafRequests } from '#desired/certificate-requests.ts'
import type { DesiredState } from '#desired/state.ts'
import { allWaves, stageAt } from '#engine/plan.ts'
import type { ObservedRecovery } from '#features/addresses/probe.ts'
import { clusterWithMoves, changingAddresses } from '#features/addresses/stages.ts'
import { currentStage } from '#features/status/drift.ts'
import type { Cluster } from '#inventory/model.ts'
import type { Move } from '#inventory/move.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { membershipProblems } from '#preflight/members/membership.ts'
import { rememberFormed } from '#steps/formed-marker.ts'
import { changeIp, recoverAddresses } from '../../../../playbooks/change-ip.ts'
import { desiredState } from '../../desired/samples.ts'
import { cluster, etcd, host, unit } from '../../observe/samples.ts'

const before = cluster()
const formation = { kind: 'formed', token: 't', clusterId: 'cc' } as const

function moves(...names: string[]): Move[] {
  return before.nodes
    .filter(({ name }) => names.includes(name))
    .map(({ name, peer, client }) => {
      const address = peer.address.replace('10.0.0.', '10.0.1.')
      return {
        node: name,
        from: { peer, client },
        to: {
          peer: { ...peer, address, listen: address },
          client: { ...client, address, listen: address, advertise: [address] },
        },
      }
    })
}

/** Members that run with the old inventory, except for `parts`. */
function observed(parts: Record<string, Partial<ReachedHost>> = {}): ObservedState {
  const bare: ObservedState = { hosts: new Map(before.nodes.map(({ name }) => [name, host(before, name)])) }
  const was = desiredState(before, bare, formation)
  return {
    hosts: new Map(
      before.nodes.map(({ name }) => {
        const environment = was.members.get(name)?.environment ?? {}
        return [name, host(before, name, { process: { executable: '', upS: 9, environment }, ...parts[name] })]
      }),
    ),
  }
}

/** Runs the remaining stages like the engine, and returns the changes of each wave. */
function walked(stages: typeof changeIp.stages, from: ObservedState, made: readonly Move[]): string[] {
  let now = from
  const desired = (target?: string): DesiredState => {
    const at = changingAddresses(made).clusterAt(before, target)
    return {
      ...desiredState(at, now, formation),
      ...(target === 'find each other' ? { restartTogether: true as const } : {}),
    }
  }
  return stages.slice(stageAt(stages, desired(), now)).flatMap((stage) => {
    const waves = allWaves(stage, desired(stage.target), now)
    now = waves.flat().reduce((state, change) => change.predict(state), now)
    expect(stage.waitUntilReached !== true || stage.reached(desired(stage.target), now), stage.name).toBe(true)
    return waves.map((wave) =>
      wave.map(({ host: on, what, script }) => `${on}: ${what}${named(script.text)}`).join(', '),
    )
  })
}

function named(text: string): string {
  return text.includes('member update') ? ' (updates its peer URL)' : ''
}

/** Removes waves that only write files, as they do not show the order in which members move. */
function ofMembers(waves: string[]): string[] {
  return waves.filter((wave) => /member|peer URL|redirect/.test(wave.replaceAll(/write [^,]*,?/g, '')))
}

test('members move one at a time, the leader last, and etcd gets each new address before the restart', () => {
  const restarts = ofMembers(walked(changeIp.stages, observed(), moves('node1', 'node2')))
  expect(restarts).toEqual([
    'node2: restart the member (updates its peer URL)',
    'node1: restart the member (updates its peer URL)',
  ])
})

test('if a member has lost its address, another member reports the new one to etcd before the start', () => {
  const gone = {
    process: undefined,
    unit: unit({ active: 'activating', sub: 'auto-restart' }),
    etcd: undefined,
  }
  const waves = walked(changeIp.stages, observed({ node2: gone }), moves('node2'))
  const updated = waves.findIndex((wave) => wave.includes('set the peer URL of node2 to http://10.0.1.2:2380'))
  const started = waves.findIndex((wave) => wave.includes('node2: start the member'))
  expect(updated).toBeGreaterThanOrEqual(0)
  expect(waves[updated]).toMatch(/^node1|^node3/)
  expect(started).toBeGreaterThan(updated)
  expect(waves.join()).not.toMatch(/restart the member/)
})

test('after an interruption before the restart, the member is restarted without another update of its address', () => {
  const [move] = moves('node2')
  const members = etcd(before, 'node2').members?.map((member) =>
    member.name === 'node2' ? { ...member, peerUrls: ['http://10.0.1.2:2380'] } : member,
  )
  const after = Object.fromEntries(before.nodes.map(({ name }) => [name, { etcd: etcd(before, name, { members }) }]))
  expect(ofMembers(walked(changeIp.stages, observed(after), move === undefined ? [] : [move]))).toEqual([
    'node2: restart the member',
  ])
})

const recovery: ObservedRecovery = { tools: ['iptables'], chains: [], rules: [], dataKiB: 100 }
const lost = {
  recovery,
  etcd: { ...etcd(before, 'node1'), healthy: false, status: undefined, members: undefined },
  space: new Map([['/var/lib/etcd', { freeKiB: 1e6, fileSystem: 'ext' }]]),
  files: new Map([
    [
      '/var/lib/etcd/member',
      { type: 'directory' as const, mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 1 },
    ],
  ]),
}

test('if all members have lost their addresses, they start together with redirects and a copy of their data', () => {
  const all = moves('node1', 'node2', 'node3')
  const { stages } = recoverAddresses({ copy: 'member.copy' })
  const dead = observed({ node1: lost, node2: lost, node3: lost })
  const desired = {
    ...desiredState(clusterWithMoves(before, all, 'find each other'), dead, formation),
    restartTogether: true as const,
  }
  const found = stages.find(({ target }) => target === 'find each other')
  if (found === undefined) throw new Error('no such stage')
  const waves = allWaves(found, desired, dead).map((wave) => wave.map(({ host: on, what }) => `${on}: ${what}`))
  const flat = waves.flat()
  for (const name of ['node1', 'node2', 'node3']) {
    const at = (what: string): number => flat.findIndex((text) => text.startsWith(`${name}: ${what}`))
    expect(at('redirect')).toBeGreaterThanOrEqual(0)
    expect(at('stop the member and copy')).toBeGreaterThan(at('redirect'))
    expect(at('start the member')).toBeGreaterThan(at('stop the member and copy'))
  }
  expect(flat.find((text) => text.startsWith('node1: redirect'))).toBe(
    'node1: redirect 10.0.0.2 to 10.0.1.2, 10.0.0.3 to 10.0.1.3',
  )
  expect(waves.at(-1)).toHaveLength(3)
})

test('the redirects stay until etcd has the new address of every member', () => {
  const all = moves('node1', 'node2', 'node3')
  const { stages } = recoverAddresses({ copy: 'member.copy' })
  const at = clusterWithMoves(before, all)
  const bare = observed()
  const environment = (name: string) => desiredState(at, bare, formation).members.get(name)?.environment ?? {}
  const running = (knownAtNew: string[]) => {
    const members = etcd(before, 'node1').members?.map((member) =>
      knownAtNew.includes(member.name)
        ? { ...member, peerUrls: member.peerUrls.map((url) => url.replace('10.0.0.', '10.0.1.')) }
        : member,
    )
    return observed(
      Object.fromEntries(
        before.nodes.map(({ name }) => [
          name,
          {
            recovery: { ...recovery, chains: ['iptables'] },
            process: { executable: '', upS: 9, environment: environment(name) },
            etcd: etcd(before, name, { members }),
          },
        ]),
      ),
    )
  }
  const stageFor = (now: ObservedState) => stages[stageAt(stages, desiredState(at, now, formation), now)]?.target
  expect(stageFor(running(['node1', 'node2']))).toBe('known at the new address')
  expect(stageFor(running(['node1', 'node2', 'node3']))).toBe('no translation')
})

test('certificates contain both addresses until the last stage, and later the old one only if the host still has it', () => {
  const names = (of: Cluster, addresses: ReachedHost['addresses'] = []): string[] => {
    const secured = { ...of, tls: { ...of.tls, mode: 'mutual' as const } }
    const hosts = new Map(reachedHosts(observed({ node2: { addresses } })))
    return leafRequests(secured, hosts).find(({ name, kind }) => name === 'node2' && kind === 'peer')?.ipAddresses ?? []
  }
  const [first, last] = [
    clusterWithMoves(before, moves('node2')),
    clusterWithMoves(before, moves('node2'), 'nothing names the old'),
  ]
  expect(names(first)).toEqual(expect.arrayContaining(['10.0.0.2', '10.0.1.2']))
  expect(names(last)).toContain('10.0.1.2')
  expect(names(last)).not.toContain('10.0.0.2')
  expect(names(last, [{ address: '10.0.0.2', device: 'eth0', prefix: 24 }])).toContain('10.0.0.2')
})

test('status shows the current stage', () => {
  const secured = { ...before, tls: { ...before.tls, mode: 'mutual' as const } }
  const at = clusterWithMoves(secured, moves('node2'))
  const stands = (now: ObservedState) =>
    currentStage({ stages: changeIp.stages, running: {} }, desiredState(at, now, formation), now).text
  const first = changeIp.stages[0]!
  const brought = allWaves(first, desiredState(at, observed(), formation), observed())
    .flat()
    .reduce((state, change) => change.predict(state), observed())
  expect(stands(observed())).toBe('in stage 1 of 3: certificates contain the old and the new addresses')
  expect(stands(brought)).toBe('in stage 2 of 3: members use their new addresses')
})

test('while a member moves, its old address in etcd is no problem, but any other one is', () => {
  expect(membershipProblems(clusterWithMoves(before, moves('node2')), observed())).toEqual([])
  const elsewhere = moves('node2').map((move) => ({
    ...move,
    from: { ...move.from, peer: { ...move.from.peer, port: 1 } },
  }))
  expect(membershipProblems(clusterWithMoves(before, elsewhere), observed())).toHaveLength(1)
})

test('a new host that only has the data of its member gets everything else, etcd before its start', () => {
  const steps = changeIp.stages.flatMap((stage) => stage.steps.map(({ name }) => name))
  expect(steps).toEqual(expect.arrayContaining(['binaries', rememberFormed.name]))
  expect(steps.indexOf('binaries')).toBeLessThan(steps.indexOf('start'))
})
