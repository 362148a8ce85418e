import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { coded } from '../../facts.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd, killAfter } from '../support/restores.ts'
import { expectDone, eventText, stoppedMembers } from '../support/run-events.ts'
import type { Site, SiteOptions } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const wal = { data: '/var/lib/etcd', wal: '/var/lib/etcd-wal' }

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

/** Expects that `up` and the next snapshot accept the restored cluster. */
async function expectSettled(site: Site, file: string): Promise<void> {
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(0)
  expect(stoppedMembers(up)).toEqual([])
  expect(await hostOutput('node1', 'ls /var/lib/etcd')).not.toMatch(/restoring/)
  const again = join(site.folder, 'again.db')
  await expectDone(site.run(['snapshot save', again]))
  expect((await snapshotStatus(again)).revision).toBeGreaterThanOrEqual((await snapshotStatus(file)).revision)
}

/** Ends the cluster, and returns a copy of the database file that node1 had. */
async function databaseAfterDown(site: Site): Promise<string> {
  await expectDone(site.run(['down', '--yes']))
  const copy = join(site.folder, 'db')
  const text = await hostOutput('node1', 'base64 "$(ls /var/lib/etcd/member.*/snap/db | tail -n 1)"')
  writeFileSync(copy, Buffer.from(text, 'base64'))
  return copy
}

if (!isReleaseRun)
  describe('a cluster with a separate directory for its log', () => {
    let site: Site
    let file: string

    beforeAll(async () => void ({ site, file } = await siteWithSnapshot(usualRelease, { paths: wal })))
    afterAll(() => site.remove())

    test('a restore is refused while the cluster exists', async () => {
      const before = await footprints(hosts)
      await expectEnd(site.run(['snapshot restore', file]), 3, coded('cluster-exists'), /etcd-deploy down/)
      expect(await footprints(hosts)).toEqual(before)
    })

    test('after a killed restore other commands are refused, and the same command with the same snapshot finishes', async () => {
      const later = join(site.folder, 'later.db')
      await expectDone(site.run(['snapshot save', later]))
      await expectDone(site.run(['down', '--yes']))
      await killAfter(site, ['snapshot', 'restore', file], 'move the new data')
      await expectEnd(
        site.run('up'),
        3,
        /snapshot restore is unfinished[^]*etcd-deploy snapshot restore \/.*backup\.db/,
      )
      await expectEnd(
        site.run(['snapshot restore', later]),
        3,
        /unfinished restore uses another snapshot than [^]*backup\.db/,
      )
      await expectDone(site.run(['snapshot restore', file]))
      await expectDataOfSnapshot()
      expect(await hostOutput('node1', 'ls /var/lib/etcd-wal/member')).toMatch(/\.wal/)
      await expectSettled(site, file)
    })

    test('after a permanent quorum loss, the database file of the last member restores the cluster', async () => {
      await hostOutput('node1', 'etcdctl put kept after')
      await labReset(['node2', 'node3'])
      const copy = await databaseAfterDown(site)
      await expectEnd(site.run(['snapshot restore', copy]), 1, /no SHA-256 at its end[^]*--skip-hash-check/)
      await expectDone(site.run(['snapshot restore', copy, '--skip-hash-check']))
      expect(await hostOutput('node2', 'etcdctl get kept --print-value-only')).toBe('after\n')
    })

    test('if two hosts die permanently during a paused CA rotation, the third member continues alone, and the rotation completes', async () => {
      await hostOutput('node1', 'etcdctl put kept yes')
      await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot']))
      site.edit({ nodes: { node1: site.inventory.nodes['node1']! } })
      const lost = ['node2', 'node3'] as const
      for (const host of lost) await hostOutput(host, 'systemctl disable --now etcd')
      await expectDone(site.run(['snapshot restore', await databaseAfterDown(site), '--skip-hash-check']))
      expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
      await expectDone(site.run(['rotate-certs', '--ca', '--no-pause', '--allow-downtime', '--no-snapshot']))

      // The lost hosts still have their timers and secrets.
      const { exitCode, warnings } = JSON.parse((await site.run('status')).stdout) as ClusterStatus
      expect(exitCode).toBe(4)
      for (const host of lost) {
        expect(warnings).toContainEqual(expect.objectContaining(coded('ended-member-runs', host)))
        await expectDone(site.run(['member remove', labHost(host).address, '--yes']))
      }
      await expectDone(site.run('status'))
    })
  })

test.for(cases([], [labRelease['3.3'], labRelease['3.4'], '3.5.16', newestRelease]))(
  '%s: restores a snapshot after down',
  async (version) => {
    const { site, file } = await siteWithSnapshot(version)
    await expectDone(site.run(['down', '--yes']))
    await expectDone(site.run(['snapshot restore', file]))
    await expectDataOfSnapshot()
    await expectSettled(site, file)
    site.remove()
  },
)
