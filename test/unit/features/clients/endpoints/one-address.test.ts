import { expect, test } from 'vitest'

import { dnsRecords } from '#features/clients/endpoints/dns-records.ts'
import { haproxyConfig, parseListenAddress, listenWarnings } from '#features/clients/endpoints/haproxy.ts'
import { minimal, resolved } from '../../../inventory/samples.ts'

const files = { caFile: '/my keys/ca.crt', certFile: '/k/h.crt' }
const metrics = (urls: string) => ({ settings: { 'listen-metrics-urls': urls } })
const one = (node: object) => ({ nodes: { a: { address: '10.0.0.1', ...node } } })

test.each<[Record<string, unknown>, string]>([
  [{ version: '3.3.25' }, 'GET /health'],
  [{ version: '3.4.28' }, 'GET uri /health'],
  [{ version: '3.4.29' }, 'GET uri /readyz'],
  [{ version: '3.5.10' }, 'GET uri /health'],
  [{ version: '3.5.11' }, 'GET uri /readyz'],
  [{ version: '3.5.18' }, 'expect ! string "etcd_server_is_learner 1"'],
  [{ version: '3.5.19' }, 'option httpchk GET /readyz'],
  [{ version: '3.5.30', settings: { 'enable-v2': true } }, 'GET uri /health'],
  [{}, 'timeout client 24d\n  timeout server 24d\n'],
  [{ settings: { 'election-timeout': 5000, 'heartbeat-interval': 500 } }, 'inter 10000ms'],
  [
    metrics('http://127.0.0.1:2381'),
    "10.0.0.1:2379 check-ssl verify required ca-file '/my keys/ca.crt' crt /k/h.crt\n",
  ],
  [metrics('https://0.0.0.0:2381'), '10.0.0.1:2379 check-ssl'],
  [metrics('http://0.0.0.0:2381'), '10.0.0.1:2379 port 2381\n'],
  [one(metrics('http://127.0.0.1:2381,http://10.1.0.1:2382')), '10.0.0.1:2379 addr 10.1.0.1 port 2382\n'],
  [one({ address: 'fd00::1' }), 'server a [fd00::1]:2379 '],
  [one({ address: 'a.lab.test' }), 'server a a.lab.test:2379 init-addr libc,none '],
])('haproxy.cfg for %j contains %j', (keys, text) => {
  expect(haproxyConfig(resolved(minimal(keys)), parseListenAddress(), files)).toContain(text)
})

test.each(['', 'a b', 'a:0', 'a:70000', 'me@a', 'https://a', 'a\n  mode http'])('--listen %j is refused', (text) => {
  expect(() => parseListenAddress(text)).toThrow('--listen')
})

test.each([
  ['127.0.0.1:23790', /^$/],
  ['lb.lab.test', /^$/],
  ['[FD00::9]:1', /add 'fd00::9' to tls.sans/],
  ['10.0.0.9', /lack it: run: etcd-deploy up/],
  ['*:2379', /must be in tls.sans/],
])('the warning for --listen %s matches %s', (text, warning) => {
  const cluster = resolved(minimal({ tls: { sans: ['10.0.0.9'] } }))
  expect(listenWarnings(cluster, ['127.0.0.1', '*.lab.test'], parseListenAddress(text)).join()).toMatch(warning)
})

test('SRV records lead to advertised names, and to new names for addresses', () => {
  const nodes = { a_1: { address: 'fd00::1' }, b: { address: 'b.other.test', client: { port: 4001 } } }
  expect(
    dnsRecords(resolved(minimal({ nodes, tls: { sans: ['lab.test', '*.lab.test'] } })), undefined, 'lab.test').split(
      '\n',
    ),
  ).toEqual([
    '_etcd-client-ssl._tcp.lab.test. 300 IN SRV 0 0 2379 etcd1.lab.test.',
    '_etcd-client-ssl._tcp.lab.test. 300 IN SRV 0 0 4001 b.other.test.',
    'etcd1.lab.test. 300 IN AAAA fd00::1',
    '',
  ])
  expect(dnsRecords(resolved(minimal({ tls: { mode: 'off' } })), undefined, 'lab.test')).toMatch(
    /^_etcd-client\._tcp.* node1\./,
  )
})

test.each([
  [undefined, 'needs the domain'],
  ['10.0.0.1', 'not a domain'],
  ['a b', 'neither an address nor a DNS name'],
  ['other.test', 'lack other.test and *.other.test'],
  ['lab.test', 'lack *.lab.test'],
])('the domain %s is refused', (domain, message) => {
  expect(() => dnsRecords(resolved(minimal({ tls: { sans: ['lab.test', 'b.test'] } })), undefined, domain)).toThrow(
    message,
  )
})
