import { expect, test } from 'vitest'

import { checkMoves } from '#features/addresses/check-moves.ts'
import { readRecovery } from '#features/addresses/probe.ts'
import { recoveryProblems } from '#features/addresses/recovery-checks.ts'
import { clusterWithMoves } from '#features/addresses/stages.ts'
import type { Endpoints } from '#inventory/model.ts'
import { endpointsAfterMove, type Move, type RequestedMove } from '#inventory/move.ts'
import type { ReachedHost, ObservedState } from '#observe/state.ts'
import { coded, worded, type Facts } from '../../../facts.ts'
import { errorsOf } from '../../errors-of.ts'
import { away, cluster, etcd, host } from '../../observe/samples.ts'

const of = cluster()

function move(node: string, wish: Omit<RequestedMove, 'node'>): Move {
  const { peer, client } = of.nodes.find(({ name }) => name === node) as Endpoints
  const from = { peer, client }
  return { node, from, to: endpointsAfterMove(from, { node, ...wish }) }
}

function on(address: string, parts: Partial<ReachedHost> = {}): Partial<ReachedHost> {
  return { addresses: [{ address, device: 'eth0', prefix: 24 }], ...parts }
}

function observed(parts: Record<string, Partial<ReachedHost>> = {}): ObservedState {
  return { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name, parts[name])])) }
}

function file(text: string) {
  return { type: 'file' as const, mode: 0o640, owner: 'root', group: 'etcd', size: text.length, modifiedS: 1, text }
}

const words = (errors: { message: string; exitCode: number }[]): string[] =>
  errors.map(({ message, exitCode }) => `${exitCode}: ${message}`)

test('accepts an address that the host has, and a free port', () => {
  const moves = [move('node2', { address: '10.0.0.9', clientPort: 12379 })]
  const socket = { address: '10.0.0.9', port: 22 }
  expect(checkMoves(of, moves, observed({ node2: on('10.0.0.9', { listening: [socket] }) }))).toEqual([])
})

test.each<[string, Move[], Record<string, Partial<ReachedHost>>, Facts]>([
  [
    'the address of another member',
    [move('node2', { address: '10.0.0.3' })],
    { node2: on('10.0.0.3') },
    worded(/belongs to node3/),
  ],
  [
    'the same new address for two members',
    [move('node1', { address: '10.0.0.9' }), move('node2', { address: '10.0.0.9' })],
    { node1: on('10.0.0.9'), node2: on('10.0.0.9') },
    worded(/belongs to node2/),
  ],
  [
    'a swap of two addresses',
    [move('node1', { address: '10.0.0.2' }), move('node2', { address: '10.0.0.1' })],
    { node1: on('10.0.0.2'), node2: on('10.0.0.1') },
    worded(/belongs to node2/),
  ],
  [
    'a loopback address',
    [move('node2', { address: '127.0.0.1' })],
    { node2: on('10.0.0.2') },
    worded(/is a loopback address/),
  ],
  [
    'the host of another member',
    [move('node2', { address: '10.0.0.9' })],
    { node2: on('10.0.0.9', { files: new Map([['/etc/etcd/etcd.env', file('ETCD_NAME=node3\n')]]) }) },
    coded('host-of-another', 'node3', 'node2'),
  ],
  [
    'an old address that has moved to the host of another member',
    // The present endpoints were read on the wrong host, too.
    [{ ...move('node2', { address: '10.0.0.9' }), from: move('node3', {}).from }],
    { node2: on('10.0.0.2', { files: new Map([['/etc/etcd/etcd.env', file('ETCD_NAME=node3\n')]]) }) },
    { ...coded('host-of-another', '10.0.0.2', 'node3', 'node2'), next: [expect.stringContaining("host: '10.0.0.9'")] },
  ],
  [
    'an address that the host lacks',
    [move('node2', { address: '10.0.0.9' })],
    { node2: on('10.0.0.2') },
    coded('address-missing', '10.0.0.9'),
  ],
  [
    'a port that another program uses',
    [move('node2', { peerPort: 12380 })],
    { node2: on('10.0.0.2', { listening: [{ address: '0.0.0.0', port: 12380 }] }) },
    worded(/another program listens on port 12380/),
  ],
])('refuses %s', (_, moves, parts, expected) => {
  const errors = errorsOf(checkMoves(of, moves, observed(parts)))
  expect(errors[0]).toMatchObject(expected)
  for (const error of errors) expect(error.exitCode).toBe(3)
})

test('accepts an address that the host lacks behind NAT, because etcd listens on another one', () => {
  const all = move('node2', { address: '10.0.0.9' })
  const to = { peer: { ...all.to.peer, listen: '0.0.0.0' }, client: { ...all.to.client, listen: '192.168.0.2' } }
  expect(checkMoves(of, [{ ...all, to }], observed({ node2: on('192.168.0.2') }))).toEqual([])
})

const recovery = { tools: ['iptables'], chains: [], rules: [], dataKiB: 1 }
const lost = { healthy: false, status: undefined, members: undefined }

function renumbered(parts: Record<string, Partial<ReachedHost>> = {}): ObservedState {
  const all = of.nodes.map(({ name, peer }) => {
    const address = peer.address.replace('10.0.0.', '10.0.1.')
    return [name, on(address, { recovery, etcd: etcd(of, name, lost), ...parts[name] })] as const
  })
  return observed(Object.fromEntries(all))
}

const all = of.nodes.map(({ name, peer }) => move(name, { address: peer.address.replace('10.0.0.', '10.0.1.') }))

test('accepts a change of all addresses if the hosts can redirect the old ones', () => {
  expect(recoveryProblems(clusterWithMoves(of, all), all, renumbered())).toEqual([])
  const nft = { recovery: { ...recovery, tools: ['nft'] } }
  expect(recoveryProblems(clusterWithMoves(of, all), all, renumbered({ node1: nft, node2: nft, node3: nft }))).toEqual(
    [],
  )
})

test.each([
  ['tool alias', undefined],
  ['tool nft\ntool alias\noff systemd_socket_proxyd_connect_any', undefined],
  ['tool iptables\ntool alias\noff systemd_socket_proxyd_connect_any', undefined],
  ['tool alias\noff systemd_socket_proxyd_connect_any\noff $(reboot)', 'systemd_socket_proxyd_connect_any=on'],
  ['tool ip6tables\ntool alias\noff systemd_socket_proxyd_bind_any', 'systemd_socket_proxyd_bind_any=on'],
])('SELinux matters only if the socket proxy is the last tool: %j', (stdout, booleans) => {
  const node2 = { recovery: readRecovery({ code: 0, stdout, firstLineAtMs: 0 }) }
  const problems = recoveryProblems(clusterWithMoves(of, all), all, renumbered({ node2 }))
  const next = [expect.stringContaining('install nftables'), expect.stringMatching(`sudo setsebool ${booleans}$`)]
  expect(problems.map(({ error }) => error)).toMatchObject(booleans ? [{ host: 'node2', exitCode: 3, next }] : [])
})

test.each<[string, Move[], ObservedState, RegExp]>([
  [
    'a host without iptables and nft',
    all,
    renumbered({ node2: { recovery: { ...recovery, tools: [] } } }),
    /cannot redirect old addresses/,
  ],
  ['a missing member in the list of changes', all.slice(0, 2), renumbered(), /10\.0\.0\.3 is gone too/],
  [
    'hosts that still have their addresses',
    all,
    renumbered({ node1: on('10.0.0.1'), node2: on('10.0.0.2'), node3: on('10.0.0.3') }),
    /not because of addresses/,
  ],
  [
    'a change from IPv4 to IPv6',
    of.nodes.map(({ name }, index) => move(name, { address: `fd00::${index + 1}` })),
    renumbered(),
    /one is IPv4, the other IPv6/,
  ],
  [
    'a host that cannot be reached',
    all,
    { hosts: new Map([...renumbered().hosts, ['node3', away]]) },
    /cannot be reached/,
  ],
])('refuses to redirect for %s', (_, moves, now, expected) => {
  const errors = words(errorsOf(recoveryProblems(clusterWithMoves(of, moves), moves, now)))
  expect(errors[0]).toMatch(expected)
  for (const error of errors) expect(error).toMatch(/^3: /)
})

test('reads the redirects of a host from iptables and nft', () => {
  const stdout = [
    'tool iptables',
    'chain iptables',
    'rule iptables 10.0.0.1/32 2380 10.0.1.1:2380',
    'tool ip6tables',
    'rule ip6tables fd00::1/128 2380 [fd00:1::1]:12380',
    'tool nft',
    'chain nft',
    'rule nft 10.0.0.2 2380 10.0.1.2:2380',
    'size 100',
    'size 20',
  ].join('\n')
  expect(readRecovery({ code: 0, stdout, firstLineAtMs: 0 })).toEqual({
    tools: ['iptables', 'ip6tables', 'nft'],
    chains: ['iptables', 'nft'],
    rules: [
      'iptables 10.0.0.1 2380 10.0.1.1 2380',
      'ip6tables fd00::1 2380 fd00:1::1 12380',
      'nft 10.0.0.2 2380 10.0.1.2 2380',
    ],
    dataKiB: 120,
  })
})
