import { expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { desiredFeatureFiles } from '#desired/feature-files.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { turnS } from '#inventory/turns.ts'
import { hostProbe } from '#observe/probe/host.ts'
import { cluster } from '../../../observe/samples.ts'

const copying = cluster({
  backup: { every: '6h', test: '7d', copyWith: ['cp', '{file}', '{secrets}/pw'], secrets: { pw: { env: 'PW' } } },
})
const secret = '/etc/etcd-backup/secrets/pw'

function desired(of: Cluster, secrets = new Map<string, Secret>()) {
  return desiredFeatureFiles(clusterOn(of, 'node1'), of.nodes[0]!, secrets)['backups'] ?? []
}

function probed(of: Cluster) {
  const [text, hashed, known] = (hostProbe(of, of.nodes[0]!).script.args ?? []).slice(7).map((arg) => arg.split(' '))
  return { text, hashed, known }
}

test('a host gets the jobs, and plan shows neither scripts nor secrets', () => {
  const files = desired(copying, new Map([[secret, new Secret('x')]]))
  expect(files.map(({ path, mode, shows }) => [path, mode, shows])).toEqual([
    ['/etc/etcd-backup/job.sh', 0o700, 'binary'],
    ['/etc/etcd-backup/settings', 0o600, 'text'],
    [secret, 0o600, 'secret'],
    ['/etc/systemd/system/etcd-backup.service', 0o644, 'text'],
    ['/etc/systemd/system/etcd-backup.timer', 0o644, 'text'],
    ['/etc/etcd-backup/test.sh', 0o700, 'binary'],
    ['/etc/systemd/system/etcd-backup-test.service', 0o644, 'text'],
    ['/etc/systemd/system/etcd-backup-test.timer', 0o644, 'text'],
  ])
})

test('with backup: false, the files are not desired, but still probed for their removal', () => {
  const off = cluster({ backup: false })
  expect(desired(off)).toEqual([])
  const { hashed, known } = probed(off)
  expect(hashed).toEqual(expect.arrayContaining(desired(copying).map(({ path }) => path)))
  expect(known).toContain('/etc/systemd/system/timers.target.wants/etcd-backup.timer')
})

test('only the checksum of a secret leaves the host', () => {
  expect(probed(copying).hashed).toContain(secret)
  expect(probed(copying).text).not.toContain(secret)
})

test.each([
  ['no backup', {}, { isDefault: true, everyS: 21_600, testS: 604_800 }],
  ['only copyWith', { backup: { copyWith: ['cp', '{file}', '/mnt'] } }, { everyS: 21_600, testS: 604_800 }],
  ['only every', { backup: { every: '1h' } }, { everyS: 3600, testS: 604_800 }],
])('an inventory with %s saves and tests backups', (_, keys, backup) => {
  expect(cluster(keys).backup).toMatchObject(backup)
  expect(cluster(keys).backup?.isDefault).toBe('backup' in keys ? undefined : true)
})

test('the turns of the hosts are spread over the whole interval', () => {
  const of = cluster()
  expect(of.nodes.map(({ name }) => turnS(of, name, 21_600))).toEqual([0, 7200, 14_400])
})
