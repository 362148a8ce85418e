import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import {
  certificateAddressPattern,
  hasPeerConnection,
  peersToReach,
  reachesPeers,
} from '#observe/network/peer-connections.ts'
import { readEtcd } from '#observe/parse/etcd.ts'
import type { ObservedHost, ReachedHost } from '#observe/state.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../samples.ts'

const of = cluster()

/** The peers that node1 must reach if etcd knows node2 at this URL; `node3` replaces the stopped one. */
function toReach(
  url: string,
  { node1 = {}, node3 }: { node1?: Partial<ReachedHost>; node3?: ObservedHost } = {},
): string {
  const members = memberEntries(of).map((entry) => (entry.name === 'node2' ? { ...entry, peerUrls: [url] } : entry))
  const on = (name: string): ReachedHost => host(of, name, { etcd: etcd(of, name, { members }) })
  const hosts = new Map<string, ObservedHost>([
    ['node1', { ...on('node1'), ...node1 }],
    ['node2', on('node2')],
    ['node3', node3 ?? stopped(of, 'node3')],
  ])
  return peersToReach({ hosts }, 'node1')
}

test.each([
  ['https://10.213.96.12:2380', 'node2=0C60D50A:094C'],
  ['https://[fd00:96::12]:2380', 'node2=960000FD000000000000000012000000:094C'],
  ['http://etcd2.example.com:7001', 'node2=[0-9A-F]+:1B59'],
])('converts %s to the format of the kernel', (url, expected) => {
  expect(toReach(url)).toBe(expected)
})

test('waits for a connection to one of the addresses that the host finds for a name', () => {
  const url = 'http://Etcd2.example.com:7001'
  const members = memberEntries(of).map((entry) => (entry.name === 'node2' ? { ...entry, peerUrls: [url] } : entry))
  const resolved = ['10.0.0.2', 'fd00::2'].map((address) => ({ name: 'etcd2.example.com', address }))
  expect(toReach(url, { node1: { etcd: etcd(of, 'node1', { members, resolved }) } })).toBe(
    'node2=(0200000A|000000FD000000000000000002000000):1B59',
  )
})

describe('with DNS names, a connection shows that the member of a silent host runs', () => {
  const urlOf = (node: string): string => `https://${node}.test:2380`
  const members = memberEntries(of).map((entry) => ({ ...entry, peerUrls: [urlOf(entry.name)] }))
  const [two, three] = ['0200000A', '0300000A']
  const [twoV6, threeV6] = ['000000FD000000000000000002000000', '000000FD000000000000000003000000']
  const both = ['node2.test 10.0.0.2', 'node3.test 10.0.0.3']
  const bothV6 = [...both, 'node2.test fd00::2', 'NODE3.test. fd00:0::3']

  test.each<[string, string[], string[], boolean]>([
    ['only the other member is connected', both, [two], false],
    ['it is connected', both, [two, three], true],
    ['only the other member is connected, by IPv6', bothV6, [twoV6], false],
    ['it is connected by IPv6', bothV6, [two, threeV6], true],
    ['its name is deleted', ['node2.test 10.0.0.2'], [two], false],
    ['its name is deleted, but it is still connected', ['node2.test 10.0.0.2'], [two, three], true],
    ['its name leads elsewhere, but it is still connected', ['node3.test 10.0.0.9'], [two, three], true],
    ['the other member is behind NAT', ['node2.test 10.0.0.7'], ['0700000A'], false],
    ['DNS is down', [], [two], false],
    ['DNS is down, but it is still connected', [], [three], true],
  ])('%s', (_, resolved, remotes, expected) => {
    const lines = [
      ...resolved.map((each) => `resolves ${each}`),
      ...remotes.map((remote) => `connected 0100000A:9C40 ${remote}:094C 01`),
    ]
    const read = readEtcd({ code: 0, stdout: lines.join('\n'), firstLineAtMs: 0 })
    const node1 = host(of, 'node1', { etcd: read && { ...read, healthy: true, members } })
    const node2 = host(of, 'node2', {
      addresses: [{ address: '10.0.0.2', device: 'eth0' }],
      process: { executable: 'etcd', upS: 9, environment: { ETCD_INITIAL_ADVERTISE_PEER_URLS: urlOf('node2') } },
      etcd: etcd(of, 'node2', { members }),
    })
    const hosts = new Map(Object.entries({ node1, node2, node3: away }))
    expect(hasPeerConnection({ hosts }, [urlOf('node3')])).toBe(expected)
  })
})

test('uses the byte order of the machine', () => {
  expect(toReach('https://10.213.96.12:2380', { node1: { machine: 's390x' } })).toBe('node2=0AD5600C:094C')
})

test('a stopped or unhealthy member does not block the restart of another', () => {
  const sick = host(of, 'node3', { etcd: etcd(of, 'node3', { healthy: false }) })
  expect(toReach('https://10.0.0.2:2380', { node3: sick })).not.toContain('node3')
  expect(toReach('https://10.0.0.2:2380', { node3: host(of, 'node3') })).toContain('node3')
})

test('a member that no other member reaches does not block a restart', () => {
  const members = memberEntries(of).map((entry, index) => ({ ...entry, peerUrls: [`http://10.0.0.${index + 1}:2380`] }))
  const toReachFrom = (connections: Record<string, string[]>): string => {
    const hosts = of.nodes.map(({ name }): [string, ObservedHost] => {
      const peerConnections = connections[name]
      return [name, host(of, name, { etcd: etcd(of, name, { members, ...(peerConnections && { peerConnections }) }) })]
    })
    return peersToReach({ hosts: new Map(hosts) }, 'node1')
  }
  const to = (node: number): string => `0900000A:C0E0 0${node}00000A:094C 01`
  expect(toReachFrom({ node1: [to(3)], node2: [to(3)], node3: [] })).toBe('node3=0300000A:094C')
  expect(toReachFrom({ node1: [], node2: [to(3)], node3: [to(2)] })).toBe('node2=0200000A:094C node3=0300000A:094C')
  // Only node1 reports its connections, and it may be the faulty one.
  expect(toReachFrom({ node1: [] })).toBe('node2=0200000A:094C node3=0300000A:094C')
})

test('a member reaches its peers if it has a connection to a healthy one', () => {
  const plain = { ...of, tls: { ...of.tls, mode: 'off' as const } }
  const members = memberEntries(of).map((entry, index) => ({ ...entry, peerUrls: [`http://10.0.0.${index + 1}:2380`] }))
  const [toNode2, toNode3] = ['0100000A:C0E0 0200000A:094C 01', '0100000A:C0E8 0300000A:094C 01']
  const reaches = (peerConnections?: readonly string[]): boolean => {
    const hosts = new Map(
      of.nodes.map(({ name }) => {
        const connections = name === 'node1' ? peerConnections : [toNode2, toNode3]
        return [
          name,
          host(of, name, { etcd: etcd(of, name, { members, ...(connections && { peerConnections: connections }) }) }),
        ]
      }),
    )
    return reachesPeers(plain, { hosts }, 'node1')
  }
  expect(reaches([toNode2, toNode3])).toBe(true)
  // node3 may have just restarted.
  expect(reaches([toNode2])).toBe(true)
  expect(reaches([])).toBe(false)
  expect(reaches()).toBe(true)
})

test("converts the addresses of a member's certificate to the format of the kernel; returns none without TLS", () => {
  const file = { type: 'file' as const, mode: 0o644, owner: 'root', group: 'root', size: 1, modifiedS: 0 }
  const on = host(of, 'node1', { files: new Map([[layoutOf(of).peerCert, { ...file, text: certificate }]]) })
  expect(certificateAddressPattern({ ...of, tls: { ...of.tls, mode: 'mutual' } }, on)).toBe(
    '0100000A|000000FD000000000000000001000000',
  )
  expect(certificateAddressPattern({ ...of, tls: { ...of.tls, mode: 'off' } }, on)).toBe('')
})

/** For 10.0.0.1, fd00::1 and the name `a`. */
const certificate = `-----BEGIN CERTIFICATE-----
MIIBlDCCATmgAwIBAgIUGUKODDTGKDSwUIg5soYFuTiLK2owCgYIKoZIzj0EAwIw
DDEKMAgGA1UEAwwBYTAeFw0yNjEyMTkwMDEzNDJaFw0yNjEyMjAwMDEzNDJaMAwx
CjAIBgNVBAMMAWEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARUDkT1KapWjbvR
J/llOqmicI7Vsgjubss8d/8bD/+vmKZV0Z1vg85zDZlO/z4TUf7GA1SSwqHSNfuv
3wzvoUuao3kwdzAdBgNVHQ4EFgQU0UsSar4NQC0GthhCmdB9+mvNRkwwHwYDVR0j
BBgwFoAU0UsSar4NQC0GthhCmdB9+mvNRkwwDwYDVR0TAQH/BAUwAwEB/zAkBgNV
HREEHTAbhwQKAAABggFhhxD9AAAAAAAAAAAAAAAAAAABMAoGCCqGSM49BAMCA0kA
MEYCIQD9LLu3LT6iNEQB4PKg+Nmcgy01C8G+rCnOPAVqJIOwZgIhAIfLLIjdw1wI
IchJTlp48lnPF6lZqSG2y5Z3kLb48TB9
-----END CERTIFICATE-----`
