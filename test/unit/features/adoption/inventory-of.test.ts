import { expect, test } from 'vitest'

import { inventoryOf, adoptedInventoryText } from '#features/adoption/inventory/inventory-of.ts'
import { resolved } from '../../inventory/samples.ts'
import { unmanagedMember, survey } from './samples.ts'

const about = { cluster: 'prod', ssh: undefined }

test('writes only what differs from the defaults, and it is a valid inventory', () => {
  const raw = inventoryOf(
    survey(
      ...[1, 2, 3].map((index) =>
        unmanagedMember(index, { 'listen-client-urls': `http://10.0.0.${index}:2379,http://127.0.0.1:2379` }),
      ),
    ),
    about,
  )
  expect(raw).toEqual({
    cluster: 'prod',
    version: '3.5.21',
    settings: {
      'auto-compaction-retention': 0,
      'experimental-compact-hash-check-enabled': false,
      'experimental-initial-corrupt-check': false,
      'experimental-watch-progress-notify-interval': '10m',
    },
    tls: { mode: 'off' },
    nodes: { s1: { address: '10.0.0.1' }, s2: { address: '10.0.0.2' }, s3: { address: '10.0.0.3' } },
    paths: { bin: '/opt/etcd-prod/bin', config: '/etc/etcd-prod', data: '/var/lib/etcd' },
    service: { name: 'etcd-prod', user: 'etcd-prod', group: 'etcd-prod' },
  })
  expect(resolved(raw).nodes).toHaveLength(3)
})

test('settings that all members share are written once, others at their node', () => {
  const common = { 'snapshot-count': '10000', metrics: 'basic', 'initial-cluster-token': 'x' }
  const raw = inventoryOf(
    survey(unmanagedMember(1, { ...common, 'log-level': 'debug' }), unmanagedMember(2, common)),
    about,
  )
  expect(raw).toMatchObject({
    settings: { 'snapshot-count': 10_000 },
    nodes: { s1: { settings: { 'log-level': 'debug' } }, s2: { address: '10.0.0.2' } },
  })
  expect(JSON.stringify(raw)).not.toMatch(/metrics|token/)
})

test('directories that differ are written at their nodes', () => {
  const raw = inventoryOf(
    survey(unmanagedMember(1, {}, { dataDir: '/data/a' }), unmanagedMember(2, {}, { dataDir: '/data/b' })),
    about,
  )
  expect(raw).toMatchObject({ nodes: { s1: { paths: { data: '/data/a' } }, s2: { paths: { data: '/data/b' } } } })
})

test("members that share etcd's default name get names of their own", () => {
  const same = [unmanagedMember(1), unmanagedMember(2)].map((member) => ({
    ...member,
    entry: { ...member.entry, name: 'default' },
  }))
  expect(Object.keys(inventoryOf(survey(...same), about)['nodes'] ?? {})).toEqual(['node1', 'node2'])
})

test('the unit gets a name that no other unit of the hosts has', () => {
  const starter = { kind: 'unit', name: 'etcd-prod.service', file: '', isPackaged: false, isEnabled: true } as const
  expect(inventoryOf(survey(unmanagedMember(1, {}, { starter })), about)).toMatchObject({
    service: { name: 'etcd-prod-adopted' },
  })
})

test('text from hosts stays text in the file', () => {
  const odd = "'}); process.exit(); ({ a: '"
  const text = adoptedInventoryText(inventoryOf(survey(unmanagedMember(1, {}, { dataDir: odd })), about), 'found')
  expect(text).toContain(JSON.stringify(odd).slice(1, -1).replaceAll("'", "\\'"))
})
