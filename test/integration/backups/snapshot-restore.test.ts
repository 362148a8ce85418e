import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { snapshotStatus } from '../../../src/etcd/snapshot-status.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { startEtcdDeploy } from '../kill/started.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { newCluster } from '../support/new-cluster.ts'
import type { Site, SiteOptions } from '../support/site.ts'
import { expectDone, eventText, problemText } from '../support/run-events.ts'
import { cases } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const { ready } = await prepareReleases()
const versions = ready.map(({ version }) => version)
const tried = cases(
  ['3.6.16'],
  versions.filter((version) => version !== '3.6.16'),
)

afterAll(async () => {
  await labReset(hosts)
})

async function siteWithSnapshot(
  version: string,
  keys: Partial<SiteOptions> = {},
): Promise<{ site: Site; file: string }> {
  const site = await newCluster(hosts, { version, ...keys })
  const file = join(site.folder, 'backup.db')
  await hostOutput('node1', 'etcdctl put kept before; etcdctl put mistake none')
  await expectDone(site.run(['snapshot save', file]))
  await hostOutput('node1', 'etcdctl put kept after; etcdctl del mistake')
  return { site, file }
}

/** Reads each member separately. All must have the data of the snapshot, and no other. */
async function expectDataOfSnapshot(): Promise<void> {
  await expectHealthy('node1')
  for (const host of hosts) {
    const get = 'etcdctl --endpoints "$(sed -n s/^ETCD_ADVERTISE_CLIENT_URLS=//p /etc/etcd/etcd.env | tr -d \'"\')" get'
    expect(await hostOutput(host, `${get} --consistency=s --prefix '' | grep -v etcd-deploy/`), host).toBe(
      'kept\nbefore\nmistake\nnone\n',
    )
  }
}

test.each(tried)('%s: restores a snapshot after down', { timeout: 180_000 }, async (version) => {
  const { site, file } = await siteWithSnapshot(version)
  const before = await footprints(hosts)
  const refused = await site.run(['snapshot restore', file])
  expect(refused.code, eventText(refused)).toBe(3)
  expect(problemText(refused)).toMatch(/a cluster already exists[^]*etcd-deploy down/)
  expect(await footprints(hosts)).toEqual(before)

  await expectDone(site.run(['down', '--yes']))
  await expectDone(site.run(['snapshot restore', file]))
  await expectDataOfSnapshot()
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(0)
  expect(problemText(up)).not.toMatch(/restart/)
  expect(await hostOutput('node1', 'ls /var/lib/etcd')).not.toMatch(/restoring/)
  const again = join(site.folder, 'again.db')
  await expectDone(site.run(['snapshot save', again]))
  expect(snapshotStatus(again).revision).toBeGreaterThanOrEqual(snapshotStatus(file).revision)
  site.remove()
})

const wal = { data: '/var/lib/etcd', wal: '/var/lib/etcd-wal' }

test('after a killed restore other commands are refused, and the same command with the same snapshot finishes', async () => {
  const { site, file } = await siteWithSnapshot('3.6.16', { paths: wal })
  const later = join(site.folder, 'later.db')
  await expectDone(site.run(['snapshot save', later]))
  await expectDone(site.run(['down', '--yes']))
  const controller = startEtcdDeploy(['snapshot', 'restore', file, '-i', site.file, '--json'], site.env)
  await controller.printed(/"type":"change-end".*restore the snapshot/)
  controller.signal('SIGKILL')
  await controller.ended
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(3)
  expect(problemText(up)).toMatch(/snapshot restore is unfinished[^]*etcd-deploy snapshot restore \/.*backup\.db/)
  const other = await site.run(['snapshot restore', later])
  expect(other.code, eventText(other)).toBe(3)
  expect(problemText(other)).toMatch(/unfinished restore uses another snapshot than [^]*backup\.db/)
  await expectDone(site.run(['snapshot restore', file]))
  await expectDataOfSnapshot()
  expect(await hostOutput('node1', 'ls /var/lib/etcd-wal/member')).toMatch(/\.wal/)
  site.remove()
})

test('after a permanent quorum loss, the database file of the last member restores the cluster', async () => {
  const { site } = await siteWithSnapshot('3.6.16')
  await labReset(['node2', 'node3'])
  await expectDone(site.run(['down', '--yes']))
  const copy = join(site.folder, 'db')
  writeFileSync(copy, Buffer.from(await hostOutput('node1', 'base64 /var/lib/etcd/member.*/snap/db'), 'base64'))
  const unproven = await site.run(['snapshot restore', copy])
  expect(unproven.code, eventText(unproven)).toBe(1)
  expect(problemText(unproven)).toMatch(/no SHA-256 at its end[^]*--skip-hash-check/)
  await expectDone(site.run(['snapshot restore', copy, '--skip-hash-check']))
  expect(await hostOutput('node2', 'etcdctl get kept --print-value-only')).toBe('after\n')
  site.remove()
})

test('if two hosts die permanently during a paused CA rotation, the third member continues alone, and the rotation completes', async () => {
  const site = await newCluster(hosts)
  await hostOutput('node1', 'etcdctl put kept yes')
  const paused = await site.run(['rotate-certs', '--ca', '--no-snapshot'])
  expect(paused.code, eventText(paused)).toBe(0)
  const [node1] = Object.entries(site.inventory.nodes)
  site.edit({ nodes: Object.fromEntries([node1!]) })
  await hostOutput('node2', 'systemctl disable --now etcd')
  await hostOutput('node3', 'systemctl disable --now etcd')
  const down = await site.run(['down', '--yes'])
  expect(down.code, eventText(down)).toBe(0)
  const copy = join(site.folder, 'db')
  writeFileSync(copy, Buffer.from(await hostOutput('node1', 'base64 /var/lib/etcd/member.*/snap/db'), 'base64'))
  await expectDone(site.run(['snapshot restore', copy, '--skip-hash-check']))
  expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
  await expectDone(site.run(['rotate-certs', '--ca', '--no-pause', '--allow-downtime', '--no-snapshot']))
  await expectDone(site.run('status'))
  site.remove()
})
