import { expect, test } from 'vitest'

import { leafRequests } from '#desired/certificate-requests.ts'
import { dialLine } from '#desired/local-dial.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { listeningAt } from '#inventory/network/listening.ts'
import { listenClientUrls, localClientUrl } from '#inventory/network/urls.ts'
import { sansOf } from '#pki/sans.ts'
import { cluster as sample, host } from '../observe/samples.ts'
import { minimal, refusals, resolved } from './samples.ts'

function only(node: object): [Cluster, Node] {
  const cluster = resolved(minimal({ nodes: { node1: { address: '10.0.0.1', ...node } } }))
  return [cluster, cluster.nodes[0] as Node]
}

test.each<[object, string, string]>([
  [{}, 'https://10.0.0.1:2379,https://127.0.0.1:2379', '127.0.0.1'],
  [{ address: 'localhost' }, 'https://127.0.0.1:2379', '127.0.0.1'],
  [{ client: { loopback: false } }, 'https://10.0.0.1:2379', '10.0.0.1'],
  [{ client: { loopback: 'http' } }, 'https://10.0.0.1:2379,http://127.0.0.1:2379', '10.0.0.1'],
  [{ client: { listen: ['127.0.0.1', '10.0.0.1'] } }, 'https://10.0.0.1:2379,https://127.0.0.1:2379', '127.0.0.1'],
  [{ client: { listen: ['10.0.0.1', '::1'] } }, 'https://10.0.0.1:2379,https://[::1]:2379', '[::1]'],
])('%j listens on %s', (options, urls, local) => {
  const [cluster, node] = only(options)
  expect(listenClientUrls(cluster, node).join()).toBe(urls)
  expect(localClientUrl(cluster, node)).toBe(`https://${local}:2379`)
  // change-ip compares the endpoints on the host with those of the inventory.
  const { address: _, port: __, advertise: ___, ...listening } = node.client
  expect(listeningAt(urls, 'client')).toEqual(listening)
})

test.each<[string[], string]>([
  [['127.0.0.1'], ''],
  [['10.0.0.1'], '# etcdctl dials a.db.corp\n'],
  [['localhost', 'a.db.corp'], '# etcdctl dials only localhost\n'],
  [['*.db.corp'], '# etcdctl dials only a.db.corp\n'],
])('etcdctl on the host dials a name of the certificate %j', (names, line) => {
  const [, node] = only({ address: 'a.db.corp', client: { listen: '10.0.0.1' } })
  expect(dialLine(node, sansOf(names))).toBe(line)
})

test.each<[Record<string, unknown>, RegExp]>([
  [{ nodes: { a: { address: 'a.corp', client: { loopback: 'http' } } } }, /loopback: 'http' needs another address/],
  [{ nodes: { a: { address: '10.0.0.1' } }, tls: { ipAddresses: false } }, /10.0.0.1 is not a DNS name/],
  [{ tls: { revoked: ['0x12'] } }, /is not a serial number/],
])('refuses %j', (parts, message) => {
  expect(refusals(minimal(parts))).toEqual([expect.stringMatching(message)])
})

test.each<[Record<string, unknown>, string, string]>([
  [{ 'peer-cert-allowed-cn': ['a', 'b'] }, 'peer', 'CN=a'],
  [{ 'peer-cert-allowed-cn': ['a', 'node1'] }, 'peer', 'CN=node1'],
  [{ 'peer-cert-allowed-hostname': 'etcd.corp' }, 'peer', 'etcd.corp'],
  [{ 'client-cert-allowed-hostname': 'app.corp' }, 'client', 'app.corp'],
])('with %j, the %s certificate has %s', (settings, kind, name) => {
  const of = sample({ settings, tls: { mode: 'mutual' } })
  const request = leafRequests(of, new Map([['node1', host(of, 'node1')]])).find((each) => each.kind === kind)
  expect([`CN=${request?.cn}`, ...(request?.dnsNames ?? [])]).toContain(name)
})
