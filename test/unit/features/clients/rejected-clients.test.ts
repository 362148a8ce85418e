import { expect, test } from 'vitest'

import { clientWarnings, withoutOwnProbes } from '#features/clients/status/rejected-clients.ts'
import { allMembers, app, attempts, connection, delivered, readingAt } from '../../observe/clients/sample-clients.ts'
import { cluster } from '../../observe/samples.ts'

const backoff = [80, 81, 82.6, 85.2, 89.3, 95.9]
const steady = [88, 90, 92, 94, 96, 98]
const lost = [{ address: app, at: new Date(0).toISOString() }]
const from = (fromHost: string, isAtClientPort: boolean) =>
  attempts('unknown-ca', backoff).map((each) => ({ ...each, fromHost, isAtClientPort }))

// oxfmt-ignore
test.each([
  ['a client that backs off',              100,  { rejections: attempts('distrusts-member', backoff), delivered }, 'client-rejected!'],
  ['a client at its longest backoff',      440,  { rejections: attempts('expired', [5, 110, 240, 350]) }, 'client-rejected!'],
  ['a lost client without a certificate',  100,  { rejections: attempts('no-certificate', backoff, allMembers), lost }, 'client-rejected!'],
  ['a monitor beside a nightly job',       100,  { rejections: attempts('no-certificate', steady), delivered }, 'client-rejected'],
  ['an http check beside a nightly job',   100,  { rejections: attempts('no-tls', steady), delivered }, 'client-rejected'],
  ['a client on the host of a member',     100,  { rejections: from('node2', true), delivered }, 'client-rejected!'],
  ['one mistyped etcdctl',                 100,  { rejections: attempts('unknown-ca', [94, 95, 96.6, 99]), delivered }, 'client-rejected'],
  ['unrelated single attempts',            300,  { rejections: attempts('revoked', [20, 200, 230, 299], allMembers) }, ''],
  ['a client that has given up',           120,  { rejections: attempts('unknown-ca', backoff) }, ''],
  ['a client that is connected again',     102,  { rejections: attempts('unknown-ca', backoff), connections: [connection()] }, ''],
  ['a TLS check of a load balancer',       100,  { rejections: attempts('no-certificate', steady, allMembers) }, 'client-rejected'],
  ['a TLS check beside a working client',  100,  { rejections: attempts('no-certificate', steady), connections: [connection()], delivered, lost }, 'client-rejected'],
  ['a certificate monitor',                100,  { rejections: attempts('no-certificate', [35, 50, 65, 80, 95]) }, 'client-rejected'],
  ['a stranger that backs off',            100,  { rejections: attempts('distrusts-member', backoff) }, 'client-rejected'],
  ['a client with only an old connection', 100,  { rejections: [...attempts('distrusts-member', backoff), ...attempts('no-tls', steady)], connections: [connection()] }, 'client-rejected!'],
  ['a port scan',                          100,  { rejections: attempts('tls-settings', [96, 96.1, 97, 98, 99]) }, ''],
  ["the member's own gateway",             100,  { rejections: from('node1', true) }, ''],
  ['a peer, in the log of an old release', 100,  { rejections: from('node2', false) }, ''],
  ['a lost client that speaks http',       100,  { rejections: attempts('no-tls', steady, allMembers), lost }, 'client-rejected!'],
  ['a lost client that is silent',         100,  { lost }, 'client-missing'],
  ['a lost client that is back',           100,  { lost, connections: [connection()] }, ''],
  ['a client that was lost long ago',      4000, { lost }, ''],
])('status judges %s', (_, second, parts, expected) => {
  const warnings = clientWarnings(cluster(), readingAt(second, parts))
  expect(warnings.map(({ code, severity }) => `${code}${severity === 'attention' ? '!' : ''}`).join()).toBe(expected)
  for (const { message } of warnings) expect(message).toContain(app)
})

test.each([
  ['etcd.example.com', [], "add 'etcd.example.com' to tls.sans"],
  ['etcd.example.com', ['*.example.com'], 'give it the current ca.crt'],
  ['node1', [], 'give it the current ca.crt'],
])('a client that distrusts the name %s, with the further names %j', (serverName, sans, advice) => {
  const rejections = attempts('distrusts-member', backoff).map((each) => ({ ...each, serverName }))
  expect(clientWarnings(cluster({ tls: { sans } }), readingAt(100, { rejections, delivered }))[0]?.next[0]).toContain(
    advice,
  )
})

test.each([
  ['repeated runs of status', { fromHost: 'node1', serverName: 'lost.example.com' }, 0],
  ["a client on a member's host", { fromHost: 'node1', serverName: 'etcd.example.com' }, 6],
  ['a client elsewhere', { serverName: 'lost.example.com' }, 6],
])('if the name of a lost member leads to a present one, which rejections count: %s', (_, origin, count) => {
  const rejections = attempts('distrusts-member', [1, 2, 7, 8, 14, 15]).map((each) => ({ ...each, ...origin }))
  expect(withoutOwnProbes(readingAt(16, { rejections }), ['lost.example.com']).rejections).toHaveLength(count)
})
