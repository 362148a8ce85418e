import { expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { desiredFeatureFiles } from '#desired/feature-files.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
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

test('without backup in the inventory, the files are not desired, but still probed for their removal', () => {
  expect(desired(cluster())).toEqual([])
  const { text, known } = probed(cluster())
  expect(text).toEqual(expect.arrayContaining(desired(copying).map(({ path }) => path)))
  expect(known).toContain('/etc/systemd/system/timers.target.wants/etcd-backup.timer')
})

test('only the checksum of a secret leaves the host', () => {
  expect(probed(copying).hashed).toContain(secret)
  expect(probed(copying).text).not.toContain(secret)
})
