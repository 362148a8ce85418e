import { describe, expect, test } from 'vitest'

import type { Problem } from '#engine/problem.ts'
import { statusOf } from '#features/status/evaluate.ts'
import { statusText } from '#features/status/text/status-text.ts'
import { successorsOf } from '#observe/members.ts'
import type { ObservedState, ObservedPeerPort, PeerReached, ReachedHost } from '#observe/state.ts'
import { peerLinkProblems } from '#preflight/peer-links.ts'
import { checkLinks, checkLinksAhead } from '#preflight/quorum/links-ahead.ts'
import { checkQuorumToRemove } from '#preflight/quorum/members.ts'
import { guard } from '#preflight/quorum/restart.ts'
import { arithmeticWithout } from '#steps/stop.ts'
import { noColors } from '#ui/colors.ts'
import { cluster, etcd, host, memberDirectories, metrics, reading, stopped } from '../../observe/samples.ts'

const three = cluster()
const names = ['node1', 'node2', 'node3']

/** node1 leads. */
function observed(parts: Record<string, Partial<ReachedHost>>): ObservedState {
  const hosts = three.nodes.map(({ name, peer: { address, port } }) => {
    const own = {
      files: memberDirectories(),
      addresses: [{ address, device: '' }],
      process: listening(`${address}:${port}`),
    }
    return [name, host(three, name, { ...own, ...parts[name] })] as const
  })
  return { hosts: new Map(hosts) }
}

function listening(place: string, upS = 90): ReachedHost['process'] {
  return { executable: '', upS, environment: { ETCD_LISTEN_PEER_URLS: `http://${place}` } }
}

const finds = (to: string, port: ObservedPeerPort): Partial<ReachedHost> => ({ peerPorts: new Map([[to, port]]) })
const stop = (name: string) => ({ host: name, what: 'stop', why: 'a test', takesDown: name })
const codes = (state: ObservedState, check = guard): unknown[] =>
  names.map((name) => check(three, stop(name), state)?.error.code)

describe('the quorum check', () => {
  test.each<ObservedPeerPort>(['blocked', 'rejected', 'refused', 'unroutable'])(
    'keeps the leader if a port is %s',
    (port) => {
      const state = observed({ node2: finds('node3', port) })
      for (const check of [guard, checkLinks])
        expect(codes(state, check)).toEqual(['quorum-at-risk', undefined, undefined])
      expect(arithmeticWithout(three, state, new Set(['node1']))).toContain('no link between node2 and node3')
      expect(checkQuorumToRemove(three, { id: 'a1', name: 'node1' }, state)).toHaveLength(1)
      expect(checkQuorumToRemove(three, { id: 'b2', name: 'node2' }, state)).toEqual([])
    },
  )

  test.each<ObservedPeerPort>(['blocked', 'refused'])('lets a hanging member restart, whose port is %s', (port) => {
    const node3 = { etcd: etcd(three, 'node3', { healthy: false, status: undefined }) }
    const refusals = (node2: Partial<ReachedHost>): Problem[] =>
      checkLinksAhead(three, observed({ node1: finds('node3', port), node2, node3 }), () => names.map(stop))
    expect(refusals(finds('node3', port))).toEqual([])
    expect(refusals(finds('node1', port))).toHaveLength(1)
  })

  test('keeps the leader if a member has connections, but none to one peer', () => {
    const peerConnections = ['0200000A:9000 0100000A:094C 01']
    expect(codes(observed({ node2: { etcd: etcd(three, 'node2', { peerConnections }) } }))[0]).toBe('quorum-at-risk')
  })

  test.each<[string, Record<string, Partial<ReachedHost>>]>([
    ['links that were not read', {}],
    ['a member whose connections are not visible', { node2: { etcd: etcd(three, 'node2', { peerConnections: [] }) } }],
    [
      'a port that was tried before its member had started',
      { node2: finds('node3', 'refused'), node3: { process: listening('10.0.0.3:2380', 1) } },
    ],
    [
      'an address at which the member does not listen yet',
      { node2: finds('node3', 'refused'), node3: { process: listening('10.0.1.3:2380') } },
    ],
  ])('does not refuse for %s', (_, parts) => {
    expect(codes(observed(parts))).toEqual([undefined, undefined, undefined])
  })

  test('keeps a member that could not find the leader again, and the one that then holds the cluster together', () => {
    const state = observed({ node3: finds('node1', 'unresolved') })
    expect(codes(state)).toEqual([undefined, 'quorum-at-risk', 'peer-name-unknown'])
    expect(checkQuorumToRemove(three, { id: 'c3', name: 'node3' }, state)).toEqual([])
  })

  test('does not count a link whose name leads to another host', () => {
    const peerAddresses = new Map([['node3', '127.0.1.1']])
    expect(codes(observed({ node2: { peerAddresses } }))[0]).toBe('quorum-at-risk')
  })

  test('keeps the leader if nobody could find it again', () => {
    const unknown = finds('node1', 'unresolved')
    expect(codes(observed({ node2: unknown, node3: unknown }))[0]).toBe('peer-name-unknown')
  })

  test('lets a member that is down be stopped, whatever its links', () => {
    const state = observed({ node3: { ...stopped(three, 'node3'), ...finds('node1', 'blocked') } })
    expect(guard(three, stop('node3'), state)).toBeUndefined()
  })
})

describe('the check of a host', () => {
  const dials = (...ports: [string, PeerReached][]): Partial<ReachedHost> => ({ peers: new Map(ports) })
  const down = { process: undefined, etcd: undefined }
  const problems = (state: ObservedState, newMembers: string[] = []): string[] =>
    three.nodes
      .flatMap((node): Problem[] =>
        peerLinkProblems(three, node, state, { targets: names, newMembers, changesMembers: newMembers.length > 0 }),
      )
      .map(({ error, warning }) => `${warning ? 'warning' : 'error'} on ${error.host}`)

  test('blocks no start because of a link between other members', () => {
    expect(problems(observed({ node1: down, node2: dials(['node3', 'blocked']) }))).toEqual(['warning on node2'])
  })

  test('refuses to wait for a member that cannot reach the leader, unless another one can start', () => {
    const node3 = { ...down, ...dials(['node1', 'blocked']) }
    expect(problems(observed({ node3 }))).toEqual(['error on node3'])
    expect(problems(observed({ node2: down, node3 }))).toEqual(['warning on node3'])
  })

  test('requires every link of a new member', () => {
    expect(problems(observed({ node2: dials(['node3', 'blocked']) }), ['node3'])).toEqual(['error on node2'])
  })
})

test('the leader hands over to a member with all its links', () => {
  const five = observed({ node2: finds('node3', 'blocked') })
  const node4 = host(three, 'node4', { etcd: etcd(three, 'node4', {}, { memberId: 'd4', raftAppliedIndex: 1n }) })
  expect(successorsOf(cluster(), { hosts: new Map([...five.hosts, ['node4', node4]]) }, 'node1')).toBe('d4')
})

test('status names the member that holds the cluster together', () => {
  const wire = new Map([...reading().wire, ['node2', metrics({ a1: 1, c3: 0 })]])
  const status = statusOf(reading({}, { wire }), [])
  expect(status.quorum).toMatchObject({ healthy: 3, survives: 0, critical: ['node1'] })
  expect(statusText(status, { colors: noColors, columns: 100 }, [])).toMatch(
    /1 peer link down; survives no further failure[^]*does not survive the loss of node1/,
  )
})
