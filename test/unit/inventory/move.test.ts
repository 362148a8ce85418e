import { expect, test } from 'vitest'

import type { Endpoints } from '#inventory/model.ts'
import { sshTargetsDuringMove, sameEndpoints, endpointsAfterMove, type RequestedMove } from '#inventory/move.ts'
import { minimal, resolved } from './samples.ts'

/** A resolved node. */
function node(options: Record<string, unknown>) {
  const [found] = resolved(minimal({ nodes: { node1: options } })).nodes
  if (found === undefined) throw new Error('no node')
  return found
}

function endpointsOf(options: Record<string, unknown>): Endpoints {
  const { peer, client } = node(options)
  return { peer, client }
}

test.each<[string, Record<string, unknown>, Omit<RequestedMove, 'node'>, Record<string, unknown>]>([
  ['an address', { address: '10.0.0.2' }, { address: '10.0.0.9' }, { address: '10.0.0.9' }],
  ['IPv4 to IPv6', { address: '10.0.0.2' }, { address: 'fd00::9' }, { address: 'fd00::9' }],
  [
    'to a DNS name: etcd listens on all addresses',
    { address: '10.0.0.2' },
    { address: 'etcd2.example.com' },
    { address: 'etcd2.example.com' },
  ],
  [
    'from a DNS name to an address: it listens there',
    { address: 'etcd2.example.com' },
    { address: '10.0.0.9' },
    { address: '10.0.0.9' },
  ],
  [
    'a member that still listens on all addresses',
    { address: '10.0.0.2', peer: { listen: '0.0.0.0' }, client: { listen: '0.0.0.0' } },
    { address: '10.0.0.9' },
    { address: '10.0.0.9', peer: { listen: '0.0.0.0' }, client: { listen: '0.0.0.0' } },
  ],
  [
    'only one of the advertised addresses',
    { address: '10.0.0.2', client: { advertise: ['etcd.example.com', '10.0.0.2'] } },
    { address: '10.0.0.9' },
    { address: '10.0.0.9', client: { advertise: ['etcd.example.com', '10.0.0.9'] } },
  ],
  [
    'only the peer address',
    { address: '10.0.0.2' },
    { peer: '10.1.0.2' },
    { address: '10.0.0.2', peer: { address: '10.1.0.2' } },
  ],
  [
    'only the client address',
    { address: '10.0.0.2' },
    { client: '10.1.0.2' },
    { address: '10.0.0.2', client: { address: '10.1.0.2' } },
  ],
  [
    'ports',
    { address: '10.0.0.2' },
    { peerPort: 12380, clientPort: 12379 },
    { address: '10.0.0.2', peer: { port: 12380 }, client: { port: 12379 } },
  ],
  [
    'replacements in two networks',
    { peer: { address: '10.0.0.2' }, client: { address: '192.168.0.2' } },
    {
      replace: new Map([
        ['192.168.0.2', '192.168.0.9'],
        ['10.0.0.2', '10.0.0.9'],
      ]),
    },
    { peer: { address: '10.0.0.9' }, client: { address: '192.168.0.9' } },
  ],
])('computes the new endpoints: %s', (_, before, wish, after) => {
  expect(endpointsAfterMove(endpointsOf(before), { node: 'node1', ...wish })).toEqual(endpointsOf(after))
})

test('a member with two addresses requires --peer or --client', () => {
  const two = endpointsOf({ peer: { address: '10.0.0.2' }, client: { address: '192.168.0.2' } })
  expect(() => endpointsAfterMove(two, { node: 'node1', address: '10.0.0.9' })).toThrow(
    /different addresses for peers .* and clients/,
  )
})

test('the order of keys does not matter when endpoints are compared', () => {
  const { peer, client } = endpointsOf({ address: '10.0.0.2' })
  const { address, port, listen } = peer
  expect(sameEndpoints({ peer, client }, { client, peer: { listen, port, address } })).toBe(true)
  expect(sameEndpoints({ peer, client }, { client, peer: { ...peer, port: 1 } })).toBe(false)
})

test('SSH tries the address of the inventory first, then the other one, or only a separate ssh.host', () => {
  const move = {
    node: 'node1',
    from: endpointsOf({ address: '10.0.0.2' }),
    to: endpointsOf({ address: '10.0.0.9' }),
  }
  const hosts = (options: Record<string, unknown>): string[] =>
    sshTargetsDuringMove(node(options).ssh, move).map(({ host }) => host)
  expect(hosts({ address: '10.0.0.2' })).toEqual(['10.0.0.2', '10.0.0.9'])
  expect(hosts({ address: '10.0.0.9' })).toEqual(['10.0.0.9', '10.0.0.2'])
  expect(hosts({ address: '10.0.0.2', ssh: { host: '10.0.0.9' } })).toEqual(['10.0.0.9', '10.0.0.2'])
  expect(hosts({ address: '10.0.0.2', ssh: { host: '203.0.113.2' } })).toEqual(['203.0.113.2'])
})
