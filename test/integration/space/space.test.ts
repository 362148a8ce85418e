import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput } from '../../lab/lab.ts'
import { loadClients, leadership } from '../support/cluster.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, notesOf, problemText, stoppedMembers } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { expectSmall, hosts, reclaim, settings, readSpace, timeout } from './reclaim.ts'

let site: Site

describe('a cluster whose history grows', { timeout }, () => {
  beforeAll(async () => {
    site = await newCluster(hosts, {
      settings: { ...settings, 'auto-compaction-retention': 0 },
      backup: { every: '6h' },
    })
    for (const host of hosts) await hostOutput(host, 'systemctl stop etcd-backup.timer')
    await expectDone(site.run('backup now --on node1'))
    await putMegabytes(16, '/registry/pods/one')
  }, timeout)
  afterAll(() => site.remove())

  test('space shows the largest prefixes, and the growth between two backups', async () => {
    const prefixes = [{ prefix: '/registry/pods/', keys: 1, revisions: 16 }]
    expect(await readSpace(site, '--keys')).toMatchObject({ compactedBy: 'none', keys: { backup: null, prefixes } })
    await hostOutput('node1', 'sed -i "s/^time=.*/time=$(date -u -d -2days +%FT%H-%M-%SZ)/" /var/backups/etcd/*/*.info')
    await expectDone(site.run('backup now --on node1'))
    const { members, keys } = await readSpace(site, '--keys')
    expect(keys).toMatchObject({ backup: expect.stringMatching(/node1$/), prefixes })
    expect(members[0]?.growthBytesPerDay).toBeGreaterThan(7e6)
    expect(Date.parse(members[0]?.fullOn ?? '') - Date.now()).toBeLessThan(3 * 86_400_000)
    expect(readdirSync(join(site.folder, '.etcd-deploy/snapshots'))).toEqual(['.gitignore'])
  })

  test('status recommends compaction, unless kube-apiserver compacts', async () => {
    expect((await site.run('status')).stdout).toContain('auto-compaction-retention')
    await hostOutput('node1', 'etcdctl put compact_rev_key 0')
    expect((await site.run('status')).stdout).not.toContain('auto-compaction-retention')
    expect(notesOf(await reclaim(site, 0))).toContain('kube-apiserver compacts')
    await hostOutput('node1', 'etcdctl del compact_rev_key')
  })

  test('the history is not deleted without a yes', async () => {
    expect(problemText(await reclaim(site, 3))).toContain('watchers')
    await hostOutput('node1', 'etcdctl get any --rev=2')
  })

  test('no write fails while space is reclaimed, the leader is last, and a second run stops no member', async () => {
    const { leader } = await leadership('node1')
    const recorder = await startRecorder({ ...(await loadClients(site)), writers: 3, rate: 0.1 })
    onTestFinished(() => recorder.abandon())
    const stopped = stoppedMembers(await reclaim(site, 0, '--yes'))
    expectUnharmed(await recorder.stop())
    expect([stopped.toSorted(), stopped.at(-1)]).toEqual([hosts, leader])
    await expectSmall(site)
    expect(stoppedMembers(await reclaim(site, 0, '--yes'))).toEqual([])
  })

  test('the quota is doubled if the present keys fill it', async () => {
    await putMegabytes(50, 'live$i')
    // The pages that these writes have freed may make room for some more keys.
    for (let round = 0; round < 4 && readFileSync(site.file, 'utf8').includes('32MiB'); round++) {
      await putMegabytes(50, `more${round}-$i`)
      await reclaim(site, 0, '--yes')
    }
    expect(await readSpace(site)).toMatchObject({
      outOfSpace: false,
      members: hosts.map(() => ({ quotaBytes: 2 ** 26 })),
    })
    await hostOutput('node1', 'etcdctl put works again')
  })
})
