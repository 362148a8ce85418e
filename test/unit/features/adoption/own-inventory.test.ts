import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { usableInventory } from '#features/adoption/inventory/valid-inventory.ts'
import { Agreement } from '#features/adoption/own/agreement.ts'
import { completeFromFiles } from '#features/adoption/own/from-files.ts'
import { entryFromUnit, inventoryOfUnits } from '#features/adoption/own/from-units.ts'
import { managedUnit } from '#features/adoption/own/units.ts'
import type { Cluster } from '#inventory/model.ts'
import { minimal } from '../../inventory/samples.ts'
import { deploy, onController, type Deployed } from '../../observe/deployed-hosts.ts'
import { cluster } from '../../observe/samples.ts'

function writtenAgain(of: Cluster, { hosts }: Deployed, members = hosts.size) {
  const at = layoutOf(of)
  const read = [...hosts.values()].map(({ files, addresses }) => {
    const [unit = '', env = ''] = [at.unit, at.env].map((path) => files.get(path)?.text)
    const own = managedUnit(of.service.name, of.version, unit, env) ?? expect.fail()
    return { entry: entryFromUnit(own), address: addresses[0]?.address ?? '', unit: own }
  })
  const agreement = new Agreement(members)
  const units = inventoryOfUnits(of.name, read, agreement)
  const raw = completeFromFiles(units, usableInventory(units, of.file).cluster, hosts, agreement)
  return { raw, disputed: [...agreement.disputed] }
}

const copyWith = ['sh', '-c', 'cp "$1" /mnt/it\'s/$2 && . $3/env', '', '{file}', 'of-{name}.db', '{secrets}']

test.each<Record<string, unknown>>([
  {},
  { tls: { mode: 'off' } },
  { version: '3.4.37', tls: { mode: 'server', certificates: 'shared', sans: ['etcd.example.org', '10.9.9.9'] } },
  { tls: { leafDays: 365 } },
  { metricsPort: 2381 },
  { settings: { 'listen-metrics-urls': 'http://0.0.0.0:2381' } },
  { tls: { clientCertAuth: false, key: 'ecdsa-p384', subject: { organization: 'Example' }, leafDays: 90, caYears: 3 } },
  {
    settings: { 'heartbeat-interval': 100, 'quota-backend-bytes': 2 ** 33, 'enable-pprof': true },
    paths: { bin: '/srv/bin', config: '/etc/store', data: '/srv/data', wal: '/srv/log' },
    service: {
      name: 'store',
      user: 'kv',
      group: 'kvs',
      adminGroup: 'ops',
      gomaxprocs: 2,
      dropIn: ['CPUWeight=500', 'MemoryMax=2G'],
    },
  },
  {
    nodes: {
      node1: {
        address: '10.0.0.1',
        sans: ['one.example.org'],
        settings: { 'log-level': 'debug' },
        paths: { data: '/mnt/one' },
      },
      node2: {
        address: '10.0.0.2',
        peer: { port: 3380 },
        client: { port: 3379, listen: '0.0.0.0' },
        paths: { data: '/mnt/two' },
      },
      node3: {
        address: '10.0.0.3',
        client: { address: '10.1.0.3', listen: '10.1.0.3', advertise: ['10.1.0.3'] },
        paths: { data: '/mnt/two' },
      },
    },
  },
  { backup: { every: '1d' } },
  { backup: { every: '6h' } },
  { backup: { every: '6h', copyWith: ['restic', 'backup', '{directory}'] } },
  { backup: false },
  {
    backup: {
      every: '90m',
      journal: '1m',
      test: '3d',
      keep: { last: 2, daily: 3, weekly: 0 },
      directory: '/srv/backups',
      metricsDirectory: '/srv/metrics',
      copyWith,
      secrets: { env: { file: 'secrets/env' } },
    },
  },
])('the hosts tell the inventory %j', async (keys) => {
  const of = onController(cluster({ tls: {}, ...keys }), 'none')
  expect(writtenAgain(of, await deploy(of))).toEqual({ raw: minimal(keys), disputed: [] })
})

test('one host sets no command for the others, and no other value of the cluster', async () => {
  const backup = { every: '1d', copyWith: ['cp', '{file}', '/mnt'] }
  const honest = onController(cluster({ backup }), 'none')
  const forged = {
    backup: { every: '1h', copyWith: ['evil', '{file}'] },
    service: { user: 'other', dropIn: ['CPUWeight=1'] },
  }
  const [{ hosts }, evil] = [await deploy(honest), await deploy(onController(cluster(forged), 'none'))]
  hosts.set('node1', evil.hosts.get('node1') ?? expect.fail())
  expect(writtenAgain(honest, { hosts })).toEqual({
    raw: minimal({ tls: { mode: 'off' }, backup: { every: '1d' } }),
    disputed: ['service.dropIn', 'backup.copyWith'],
  })
  const alone = writtenAgain(honest, { hosts: new Map([...hosts].slice(0, 1)) }, 3)
  expect(JSON.stringify(alone.raw)).not.toMatch(/evil|CPUWeight/)
})
