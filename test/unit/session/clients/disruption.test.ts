import { expect, test } from 'vitest'

import type { Cluster } from '#inventory/model.ts'
import type { ClientConnection } from '#observe/clients/parse.ts'
import { disruptionBySettings } from '#session/clients/cut-by-settings.ts'
import { riskOf, type Disruption } from '#session/clients/disruption.ts'
import { app, connection, readingAt } from '../../observe/clients/sample-clients.ts'
import { cluster } from '../../observe/samples.ts'

const operation = '2026-01-01T00:00:00.000Z'
const old = connection()
const afterPause: Disruption = { what: 'it changes', fix: [], change: 'certificate', afterPauseOf: operation }

function delivering(client: string): Cluster {
  const plain = cluster()
  const machines = plain.nodes.slice(0, 1).map((node) => ({ ...node, ssh: { ...node.ssh, host: app } }))
  return { ...plain, deliveries: machines.map((machine) => ({ client, machine, directory: '/etc/x', owner: 'root' })) }
}

// oxfmt-ignore
test.each([
  ['app',       'ca',          [old],                      'most programs need a restart'],
  ['app',       'ca',          [old, connection('node2')], 'most programs need a restart'],
  ['app',       'ca',          [connection('node2')],      undefined],
  ['apiserver', 'ca',          [old],                      'kube-apiserver needs a restart'],
  ['apiserver', 'certificate', [old],                      undefined],
  ['patroni',   'ca',          [old],                      undefined],
  ['patroni',   'endpoints',   [old],                      'Patroni needs a restart'],
] as const)('%s after a pause for the %s', (name, change, connections, advice) => {
  const pauses = [{ operation, change, connections: [old.id] }]
  const risk = riskOf(delivering(name), afterPause, readingAt(0, { connections: [...connections], pauses }))
  expect(risk).toEqual(
    advice && {
      message: `it changes, but these clients have not reconnected since the pause began: ${app} (${name})`,
      next: [expect.stringContaining(advice)],
    },
  )
})

test('without a note of this pause, every connected client is at risk', () => {
  const pauses = [{ operation: '2025-01-01T00:00:00.000Z', change: 'ca' as const, connections: [] }]
  const risk = riskOf(cluster(), afterPause, readingAt(0, { connections: [old], pauses }))
  expect(risk?.message).toBe(`it changes, which can cut off: ${app}`)
})

const listens = (...urls: string[]) => ({ ETCD_LISTEN_CLIENT_URLS: urls.map((url) => `${url}:2379`).join(',') })
const usual = listens('https://10.0.0.1', 'https://127.0.0.1')
const local: ClientConnection = {
  ...connection('node1', 1, '10.0.0.1'),
  endpoint: { address: '127.0.0.1', port: 2379 },
}

// oxfmt-ignore
test.each([
  [usual, { ETCD_HEARTBEAT_INTERVAL: '200' }, undefined],
  [usual, listens('https://0.0.0.0'), undefined],
  [{ ...usual, ETCD_ADVERTISE_CLIENT_URLS: 'a' }, { ETCD_ADVERTISE_CLIENT_URLS: 'a,b' }, undefined],
  [{ ...usual, ETCD_ADVERTISE_CLIENT_URLS: 'a,b' }, { ETCD_ADVERTISE_CLIENT_URLS: 'a' }, `change advertise-client-urls, which can cut off: ${app}, 10.0.0.1`],
  [{ ...usual, ETCD_TRUSTED_CA_FILE: '/a' }, { ETCD_TRUSTED_CA_FILE: '/b' }, undefined],
  [{ ...usual, ETCD_TLS_MIN_VERSION: 'TLS1.3' }, {}, undefined],
  [usual, listens('https://10.0.0.1'), 'close https://127.0.0.1:2379, which can cut off: 10.0.0.1'],
  [listens('https://0.0.0.0'), listens('https://10.0.0.1'), 'close https://0.0.0.0:2379, which can cut off: 10.0.0.1'],
  [listens('https://10.0.0.1', 'http://127.0.0.1'), {}, 'close http://127.0.0.1:2379, which can cut off: 10.0.0.1'],
  [usual, { ETCD_TLS_MIN_VERSION: 'TLS1.3' }, `change tls-min-version, which can cut off: ${app}, 10.0.0.1`],
  [usual, { ETCD_TRUSTED_CA_FILE: '/a' }, `change trusted-ca-file, which can cut off: ${app}, 10.0.0.1`],
  [usual, { ETCD_ENABLE_GRPC_GATEWAY: 'false' }, `change enable-grpc-gateway, which can cut off: ${app}, 10.0.0.1`],
])('judges a restart from %j with %j', (running, changed, expected) => {
  const cut = disruptionBySettings([{ member: 'node1', running, desired: { ...usual, ...changed } }])
  const risk = cut && riskOf(cluster(), cut, readingAt(0, { connections: [old, local] }))
  expect(risk?.message).toBe(expected && `the members will ${expected}`)
  expect(cut === undefined).toBe(expected === undefined)
})

test('any client may use a name that the certificates lose', () => {
  const cut = disruptionBySettings([{ member: 'node1', running: usual, desired: usual }], ['etcd.example.com'])
  expect(cut && riskOf(cluster(), cut, readingAt(0, { connections: [old] }))?.message).toBe(
    `the members will drop etcd.example.com from their certificates, which can cut off: ${app}`,
  )
})

test('names the one program on a host that knows no other member, and advises only on it', () => {
  const connections = [
    { ...old, program: 'vault' },
    ...['node1', 'node2'].map((member) => ({ ...connection(member, 2), program: 'coredns' })),
  ]
  const cut: Disruption = {
    what: 'node1 moves',
    fix: [],
    change: 'endpoints',
    affects: ({ member }) => member === 'node1',
  }
  expect(riskOf(cluster({ tls: { clients: { coredns: { cn: 'dns' } } } }), cut, readingAt(0, { connections }))).toEqual(
    {
      message: `node1 moves, which can cut off: ${app} (vault)`,
      next: ['most programs need a restart, not a reload'],
    },
  )
})
