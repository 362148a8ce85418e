import { expect, test } from 'vitest'

import { encodeProtobuf, type Field } from '#etcd/kv/protobuf.ts'
import { eventsInLine } from '#features/diagnose/collect/log-lines.ts'
import { prefixOf, withoutNames } from '#features/diagnose/collect/prefix.ts'
import { eventsInEntry } from '#features/diagnose/collect/system-lines.ts'
import { writesIn } from '#features/diagnose/collect/wal.ts'
import { addressIn } from '#observe/clients/address.ts'

test.each([
  ['/invoices/drafts/2026/1', '/invoices/drafts/'],
  ['/registry/secrets/default/token', '/registry/secrets/'],
  ['/registry/cilium.io/ciliumnodes/a', '/registry/cilium.io/ciliumnodes/'],
  ['/service/pg16/leader', '/service/pg16/'],
  ['/users/ana@example.org/mail', '/users/'],
  ['session:8f3a91c2:user', 'session:'],
  ['/tokens/hunter', '/tokens/'],
  ['hunter', ''],
  ['/logins/alice:x', '/logins/'],
  ['/\u001b[2J/a/b', '/'],
])('the key %j has the prefix %j', (key, prefix) => {
  expect(prefixOf(key)).toBe(prefix)
})

test('of many second parts, only one that dominates is kept', () => {
  const uses = Object.entries({ alice: 1, bob: 1, carol: 1, drafts: 9 }).map(([name, weight]) => ({
    prefix: `/shop/${name}/`,
    weight,
  }))
  expect(uses.map(({ prefix }) => withoutNames(uses)(prefix))).toEqual(['/shop/', '/shop/', '/shop/', '/shop/drafts/'])
})

const journal = '2026-03-01T03:00:12.5+0000 node1 etcd[7]: '
const json = (msg: string, fields: object): string => JSON.stringify({ level: 'warn', msg, ...fields })
const slow = (request: string): string => json('apply request took too long', { took: '1.5s', prefix: '', request })

// oxfmt-ignore
test.each([
  [`${journal}2026-03-01T03:00:12.500000Z\twarn\tembed/config_logging.go:194\trejected connection on client endpoint\t{"remote-addr": "10.0.0.9:5", "server-name": "", "error": "tls: client didn't provide a certificate"}`, { kind: 'client-rejected', address: '10.0.0.9', name: 'no-certificate' }],
  [`${journal}2026-03-01T03:00:12.500000Z\tinfo\traft\tv3@v3.6.0/node.go:370\traft.node: cd34 elected leader ab12 at term 2`, { kind: 'leader', peer: 'ab12', number: 2 }],
  ['2026-03-01T03:00:12.500000Z\twarn\ttxn/util.go:93\tapply request took too long\t{"took": "2s", "prefix": "read-only range ", "request": "key:\\"/a/b', { kind: 'slow-request', operation: 'read', tookMs: 2000, prefix: '/a/' }],
  [`${journal}sync duration of 4.1s, expected less than 1s`, { kind: 'slow-fsync', tookMs: 4100 }],
  [`${journal}2026-03-01 03:00:12.500000 W | rafthttp: lost the TCP streaming connection with peer ab12 (stream Message reader)`, { kind: 'peer-lost', peer: 'ab12' }],
  [String.raw`${journal}read-only range request "key:\"/a/b/\" range_end:\"/a/b0\" " with result "range_response_count:9 size:70" took too long (2s) to execute`, { operation: 'read', prefix: '/a/b/', keys: 9, bytes: 70, tookMs: 2000 }],
  [`2026-03-01T03:00:12.500000001Z stderr F ${json('slow fdatasync', { took: '1m2s' })}`, { kind: 'slow-fsync', tookMs: 62_000 }],
  [json('slow fdatasync', { ts: '2026-03-01T04:00:12.500+0100', took: '2s' }), { kind: 'slow-fsync' }],
  [journal + slow(`header:<ID:1 username:"billing" > put:<key:"/a/${'b'.repeat(900)}`).slice(0, 500), { client: 'billing', prefix: '/a/' }],
  [journal + slow('header:<ID:1 > put:<key:"lease_revoke slow fdatasync" value_size:5 >,"took":"9s"'), { kind: 'slow-request', operation: 'write', tookMs: 1500 }],
  [journal + json('prober found high clock drift', { 'clock-drift': '2s', rtt: '1.9s' }), { kind: 'other' }],
  [`${journal}request sent was ignored (cluster ID mismatch: peer[ab12]=cd34, local=ef56)`, { kind: 'other-cluster', peer: 'ab12' }],
  [journal + json('request cluster ID mismatch', { 'remote-peer-server-name': 'ab12' }), { kind: 'other-cluster', peer: 'ab12' }],
  [journal + json('something new', { user: 'planted', error: 'key "planted": permission denied' }), { kind: 'warning', level: 'warn', message: 'something new', error: 'permission denied' }],
  [journal + json('rejected connection on client endpoint', { 'remote-addr': '10.0.0.9:5', error: 'EOF' }), { kind: 'port-probe' }],
  [journal + json('rejected connection on peer endpoint', { 'remote-addr': '10.0.0.9:5', error: 'remote error: tls: bad certificate' }), { kind: 'peer-rejected', address: '10.0.0.9' }],
])('the line %s is parsed', (line, event) => {
  expect(eventsInLine(line)).toMatchObject([{ ...event, atMs: Date.parse('2026-03-01T03:00:12.5Z') }])
})

// oxfmt-ignore
test.each([
  [json('[core] [Server #4] grpc: Server.Serve failed to create ServerTransport: bogus greeting "planted"', {}), 'Server.Serve failed to create ServerTransport'],
  [json('1e000be5ef52825d cannot campaign at term 7', {}), 'N cannot campaign at term N'],
  ['2026-03-01 03:00:12.500000 W | auth: tried to check user planted has role planted', 'tried to check user'],
  ['2026-03-01 03:00:12.500000 E | auth: invalid auth token: planted', 'invalid auth token'],
  ['2026/03/01 03:00:12 http2: server: error reading preface from client 10.0.0.9:5: bogus greeting "planted"', 'error reading preface from client N'],
  ['panic: runtime error: planted', 'runtime error'],
])('of the warning %s only %j is kept', (line, message) => {
  const events = eventsInLine(journal + line)
  expect(events).toMatchObject([{ kind: 'warning', message }])
  expect(JSON.stringify(events)).not.toContain('planted')
})

test('the journal supplies the level that a line of 3.4 lacks', () => {
  const kinds = [false, true].map((isWarning) => eventsInLine(`${journal}something new`, isWarning)[0]?.kind)
  expect(kinds).toEqual(['other', 'warning'])
})

test('a line break in a message begins no event', () => {
  expect(eventsInLine(`    ${journal}sync duration of 4.1s`)).toEqual([])
})

test('entries of the kernel and of cron give only names', () => {
  const entries = [
    { _TRANSPORT: 'kernel', MESSAGE: 'Out of memory: Killed process 7 (etcd) total-vm:1kB' },
    { MESSAGE: '(root) CMD (dump --password hunter2)' },
  ]
  expect(
    entries.flatMap((entry) =>
      eventsInEntry(JSON.stringify({ ...entry, __REALTIME_TIMESTAMP: '5000' }), 'etcd.service'),
    ),
  ).toEqual([
    { kind: 'oom-kill', name: 'etcd', atMs: 5, count: 1 },
    { kind: 'job-begin', name: 'cron', atMs: 5, count: 1 },
  ])
})

test('addresses lose their port, and anything else is dropped', () => {
  const places = ['[::ffff:10.0.0.1]:80', '[fe80::1%eth0]:80', '::ffff:10.0.0.1:80', '$(id):80']
  expect(places.map(addressIn)).toEqual(['10.0.0.1', 'fe80::1', '10.0.0.1', undefined])
})

// oxfmt-ignore
function frame(index: number, client: string): Buffer {
  const request: Field[] = [[4, [[1, Buffer.from(`/a/${index}`)], [2, Buffer.alloc(50)]]], [100, [[2, Buffer.from(client)]]]]
  const record = encodeProtobuf([[1, 2], [2, 0], [3, [[1, 0], [2, 1], [3, index], [4, request]]]])
  const padding = -record.length & 7
  return Buffer.concat([Buffer.of(record.length, 0, 0, 0, 0, 0, 0, padding && 0x80 + padding), record, Buffer.alloc(padding)])
}

test('a part of the WAL is read from its first true record, and its share is known', () => {
  const restOfValue = [frame(12, 'imitated'), Buffer.alloc(16, 1)]
  const bytes = Buffer.concat([...restOfValue, frame(19, 'a;b'), frame(20, 'a;b'), frame(21, 'cut').subarray(0, 40)])
  expect(writesIn(bytes, { from: 10, to: 20, seconds: 10 })).toMatchObject({
    share: 0.2,
    now: [{ client: 'a%3Bb', prefix: '/a/', requests: 2 }],
  })
})
