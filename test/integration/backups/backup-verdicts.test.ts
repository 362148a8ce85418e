import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { worded } from '../../facts.ts'
import { hostOutput } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { expectSaved, listedBackups, postponeTimer, realisticData, runUnit } from '../support/backups.ts'
import { openGateway } from '../support/gateway.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, expectWarning, notesOf, problemText } from '../support/run-events.ts'
import type { Site, SiteOptions } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const versions = cases([usualRelease], [labRelease['3.3'], labRelease['3.4'], '3.5.30', newestRelease])

async function clusterWithData(options: Partial<SiteOptions> = {}): Promise<Site> {
  const site = await newCluster(['node1'], { backup: { every: '6h', test: '7d' }, ...options })
  onTestFinished(() => site.remove())
  await postponeTimer()
  await hostOutput('node1', realisticData)
  return site
}

async function fetchNewest(site: Site): Promise<string> {
  const [newest] = await listedBackups(site)
  const file = join(site.folder, `${newest!.name}.db`)
  await expectDone(site.run(['backup fetch', newest!.name, file]))
  return file
}

const timerTest = async (): Promise<string> => (await runUnit('node1', 'etcd-backup-test')).journal
const compactNow = `etcdctl compact --physical $(etcdctl get a -w fields | sed -n 's/"Revision" : //p')`

test.for(versions)('all keys of etcd %s are compared, also with leases', async (version) => {
  const site = await clusterWithData({ version })
  for (const [commands, keys] of [
    [':', 2],
    [`etcdctl del old; ${compactNow}`, 1],
  ] as const) {
    await hostOutput('node1', commands)
    await expectSaved('node1')
    const compared = new RegExp(`, ${keys} keys?, .*compared all keys and values`)
    expect(await timerTest()).toMatch(compared)
    const run = await site.run(['snapshot test', await fetchNewest(site)])
    expect(notesOf(run), run.stdout).toMatch(compared)
  }
  if (version === labRelease['3.3']) await expectV2KeysNamed(site)

  const post = await openGateway(site)
  await post('maintenance/alarm', { action: 'ACTIVATE', alarm: 'CORRUPT' })
  expect((await runUnit('node1')).journal).toMatch(/backup failed: .*suspect: it was saved during the alarm CORRUPT/)
  expect((await listedBackups(site))[0]).toMatchObject({ savedDuringCorrupt: true, suspect: expect.any(String) })
})

async function expectV2KeysNamed(site: Site): Promise<void> {
  await hostOutput(
    'node1',
    'cd /etc/etcd-admin; . /etc/etcd-backup/settings; $etcdctl --endpoints $own --ca-file $ca --cert-file $cert --key-file $key set /old 1',
  )
  expect(await expectSaved('node1')).toContain('keys of the v2 API')
  expect(await timerTest()).toContain('keys of the v2 API')
  expect((await listedBackups(site))[0]).toMatchObject({ lacksV2Keys: true })
}

if (!isReleaseRun)
  test(
    'the test tells a bad file from a host that cannot test, which blocks no restore',
    { timeout: 240_000 },
    async () => {
      const site = await clusterWithData()
      await expectSaved('node1')
      const info = '/var/backups/etcd/*/*.info'

      // Earlier releases recorded no hash for etcd 3.6.
      await hostOutput('node1', `sed -i -E '/^(time|host|from|revision|keys|size|sha256)=/!d' ${info}`)
      expect(await timerTest()).toMatch(/cannot test: .*keys were not compared.*panic: no lessor to attach lease/)
      expect(await listedBackups(site)).toMatchObject([{ tested: null, suspect: null, keys: 2 }])

      // Variables for another etcd do not disturb the test.
      await hostOutput('node1', 'systemctl set-environment ETCD_NAME=other ETCDCTL_ENDPOINTS=other:1')
      await expectSaved('node1')
      const journal = await timerTest()
      await hostOutput('node1', 'systemctl unset-environment ETCD_NAME ETCDCTL_ENDPOINTS')
      expect(journal).toContain('compared all keys and values')

      // The checksum is right, and etcd panics at a damaged lease.
      const file = await fetchNewest(site)
      writeFileSync(`${file}.bad`, withDamagedLease(readFileSync(file)))
      const bad = await site.run(['snapshot test', `${file}.bad`])
      expect(bad.code, bad.stdout).toBe(1)
      expect(problemText(bad)).toMatch(/could not be restored in a test[^]*panic[^]*use another backup/)

      await expectSaved('node1')
      await hostOutput('node1', `mount --bind /bin/false $(. /etc/etcd-backup/settings; echo $etcdutl)`)
      const broken = await timerTest()
      await hostOutput('node1', 'umount $(. /etc/etcd-backup/settings; echo $etcdutl)')
      expect(broken).toContain('cannot test: the test fails also with an empty database')

      await expectDone(site.run('down --yes'))
      await hostOutput(
        'node1',
        'cd /var/backups; cp -a etcd /root/kept; mount -t tmpfs -o size=20m small etcd; cp -a /root/kept/. etcd',
      )
      const restore = await site.run('snapshot restore --latest')
      await hostOutput('node1', 'umount -l /var/backups/etcd; rm -r /root/kept')
      expect(restore.code, restore.stdout).toBe(0)
      expectWarning(restore, { code: 'snapshot-not-tested', ...worded(/\d+ MiB free/) })
    },
  )

if (!isReleaseRun)
  test('a copy in /var/tmp stays, and a test without a hash is repeated', async () => {
    const site = await clusterWithData({ backup: { every: '6h', copyWith: ['cp', '{file}', '/var/tmp/{name}'] } })
    await expectSaved('node1')
    expect(await hostOutput('node1', 'rm -v /var/tmp/test-*.db')).toContain('node1.db')
    await hostOutput('node1', `sed -i "s/^hash=.*/tested=$(date -u +%FT%TZ)/" /var/backups/etcd/*/*.info`)
    expect((await listedBackups(site))[0]).toMatchObject({ tested: null })
    await expectDone(site.run('snapshot test --latest'))
    expect((await listedBackups(site))[0]).toMatchObject({ tested: expect.any(String) })
  })

/** The record of a lease ends with its TTL, 3000, as field 2. The wire type 7 does not exist. */
function withDamagedLease(snapshot: Buffer): Buffer {
  const database = Buffer.from(
    snapshot.subarray(0, -32).toString('latin1').replaceAll('\x10\xb8\x17', '\x17\xb8\x17'),
    'latin1',
  )
  return Buffer.concat([database, createHash('sha256').update(database).digest()])
}
