import { describe, expect, test } from 'vitest'

import { leafRequests, unsettledAddresses } from '#desired/certificate-requests.ts'
import { sourceAddresses } from '#observe/certificate-addresses.ts'
import { isRouteSource, readAddress } from '#observe/parse/network.ts'
import { cluster, host } from './samples.ts'

/** Parts of the output of `ip -o addr show scope global` that the probe prints: address and prefix, device, the rest. */
function told(...lines: string[]) {
  return lines.map(readAddress).filter((address) => address !== undefined)
}

const own = '10.0.0.1/24 eth0 brd 10.0.0.255 scope global eth0'
const own6 = 'fd00::1/64 eth0 scope global'

describe('the addresses from which a member may connect to peers', () => {
  test.each<[string, string[], string[]]>([
    ['include its own address', [own, own6], ['10.0.0.1', 'fd00::1']],
    [
      'include a second network',
      [own, '192.168.5.1/24 eth1 brd 192.168.5.255 scope global eth1'],
      ['10.0.0.1', '192.168.5.1'],
    ],
    ["include a cloud's single /32 by DHCP", ['10.0.0.1/32 ens4 metric 100 scope global dynamic ens4'], ['10.0.0.1']],
    ["include a cloud's single /32 set by hand", ['10.0.0.1/32 eth0 scope global eth0'], ['10.0.0.1']],
    [
      'include an IPv6 address by DHCP beside another',
      [own6, 'fd00::77/128 eth0 scope global dynamic'],
      ['fd00::1', 'fd00::77'],
    ],
    ['include a point-to-point link', ['10.8.0.1 tun0 peer 10.8.0.2/32 scope global tun0'], ['10.8.0.1']],
    ['include all addresses if `ip` is missing', ['10.0.0.1', '10.0.0.9'], ['10.0.0.1', '10.0.0.9']],
    ['exclude a VIP of keepalived', [own, '10.0.0.100/32 eth0 scope global eth0'], ['10.0.0.1']],
    ['exclude a VIP in the same network', [own, '10.0.0.100/24 eth0 scope global secondary eth0'], ['10.0.0.1']],
    ['exclude an IPv6 VIP', [own6, 'fd00::100/128 eth0 scope global deprecated nodad'], ['fd00::1']],
    ['exclude a VIP of kube-vip', [own6, 'fd00::100/128 eth0 scope global'], ['fd00::1']],
    ['exclude a VIP on loopback, announced by BGP', [own, '10.9.9.9/32 lo scope global lo'], ['10.0.0.1']],
    ['exclude a temporary address', [own6, 'fd00::abcd/64 eth0 scope global temporary dynamic'], ['fd00::1']],
    [
      'exclude a container network',
      [own, '172.17.0.1/16 docker0 brd 172.17.255.255 scope global docker0'],
      ['10.0.0.1'],
    ],
  ])('%s', (_, lines, expected) => {
    expect(sourceAddresses({ addresses: told(...lines) })).toEqual(expected)
  })
})

test.each([
  ['a secondary address', '10.0.0.111/24 eth0 scope global secondary eth0'],
  ['an address on the loopback device', '10.9.9.9/32 lo scope global lo'],
])('%s is a source if a route names it', (_, line) => {
  const addresses = told(own, line)
  const [, other] = addresses
  const source = other?.address ?? ''
  const withRoute = (route: string) =>
    sourceAddresses({ addresses: addresses.map((each) => ({ ...each, isRouteSource: isRouteSource(each, [route]) })) })
  expect(withRoute(`${source} eth0`)).toEqual(['10.0.0.1', source])
  expect(withRoute(`${source} docker0`)).toEqual(['10.0.0.1'])
})

describe('a VIP that moves between hosts', () => {
  const of = cluster({ tls: { mode: 'mutual' } })
  const vip = '10.0.0.100/32 eth0 scope global eth0'
  const hosts = (...more: string[]) => new Map([['node1', host(of, 'node1', { addresses: told(own, ...more) })]])

  test('does not change the names that the certificate must have', () => {
    expect(leafRequests(of, hosts(vip))).toEqual(leafRequests(of, hosts()))
  })

  test('is in the certificate if the inventory sets it', () => {
    const desired = cluster({ tls: { mode: 'mutual', sans: ['10.0.0.100'] } })
    const [server] = leafRequests(desired, hosts())
    expect(server).toMatchObject({ name: 'node1', kind: 'server' })
    expect(server?.ipAddresses).toContain('10.0.0.100')
  })

  test('may be in the certificate, but the address of another member may not', () => {
    expect(unsettledAddresses(of, hosts(vip, '10.0.0.2/24 eth1 scope global eth1'))).toEqual(['10.0.0.100'])
  })
})
