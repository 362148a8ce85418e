import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { cutPort, healPorts, hostOutput, type NodeName } from '../../lab/lab.ts'
import {
  backupStatus,
  expectSaved,
  listedBackups,
  putKeys,
  realisticData,
  runUnit,
  postponeTimer,
  warningsOf,
} from '../support/backups.ts'
import { leadership } from '../support/cluster.ts'
import { damage, rightValue, writeRightValue } from '../support/damage.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, notesOf, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const backup = { every: '6h', keep: { last: 3, daily: 0, weekly: 0 }, test: '7d' }
const metrics = '/var/lib/prometheus/node-exporter/etcd-backup.prom'
let site: Site

async function listText(): Promise<string> {
  return (await runEtcdDeploy(['backup', 'list', '-i', site.file], { env: site.env, timeoutMs: 60_000 })).stdout
}

describe('backups never look better than they are', { timeout: 200_000 }, () => {
  beforeAll(async () => {
    site = await newCluster(hosts, { backup })
    await postponeTimer()
    await hostOutput('node1', `mkdir -p $(dirname ${metrics}); ${realisticData}`)
  })

  afterAll(() => site.remove())

  test('a daemon-reload does not move the timers, which do not all run at once', async () => {
    const next = 'systemctl show -p NextElapseUSecMonotonic etcd-backup.timer etcd-backup-test.timer'
    const before = await hostOutput('node2', next)
    expect(before).toMatch(/=\d[^]*=\d/)
    expect(await hostOutput('node2', `systemctl daemon-reload; ${next}`)).toBe(before)
    expect(await hostOutput('node2', 'ls /var/backups/etcd')).toBe('')
  })

  test('a job that has never worked writes metrics, and status names the cause', async () => {
    await hostOutput('node1', 'mv /etc/etcd-admin/admin.key /root')
    const { result } = await runUnit('node1')
    await hostOutput('node1', 'mv /root/admin.key /etc/etcd-admin')
    expect(result).toBe('exit-code')
    expect(await hostOutput('node1', `cat ${metrics}`)).toContain('kind="saved"} 0')
    expect((await backupStatus(site)).warnings).toMatch(/node1: its last backup has failed: no member answers/)
  })

  test('a host saves although its own member waits for a quorum', async () => {
    await cutPort('node1', 2380)
    try {
      await hostOutput('node1', 'systemctl stop etcd; systemctl start --no-block etcd')
      await hostOutput('node2', 'for i in 1 2 3 4 5; do etcdctl get a && break; done')
      await expectDone(site.run('backup now --on node1', { timeoutMs: 60_000 }))
      expect(await hostOutput('node1', 'systemctl is-active etcd || :')).toBe('activating\n')
    } finally {
      await healPorts('node1')
    }
    await hostOutput('node1', 'systemctl start etcd')
  })

  test('a backup with a date in the future is not taken for the newest', async () => {
    const dropIn = '/run/systemd/system/etcd-backup.service.d'
    await hostOutput(
      'node1',
      `mkdir -p /opt/fake ${dropIn}; cat >/opt/fake/date; chmod +x /opt/fake/date
      printf '[Service]\\nEnvironment=PATH=/opt/fake:/usr/bin:/bin\\n' >${dropIn}/date.conf; systemctl daemon-reload`,
      '#!/bin/sh\ncase "$*" in *-d*) exec /bin/date "$@" ;; esac\nexec /bin/date -d "+30 days" "$@"\n',
    )
    await expectSaved('node1')
    await hostOutput('node1', `rm -r ${dropIn}; systemctl daemon-reload; ${putKeys(1, 118)}`)
    await expectSaved('node1')
    const [newest, ...others] = await listedBackups(site)
    expect(newest).toMatchObject({ keys: 120, isFutureDated: false })
    expect(others.filter(({ isFutureDated }) => isFutureDated)).toHaveLength(1)
    expect(await backupStatus(site)).toMatchObject({
      code: 0,
      backups: { newest: { name: newest!.name } },
      warnings: expect.stringContaining('has a date in the future'),
    })
    const saved = Number(await hostOutput('node1', `sed -n 's/.*"saved"} //p' ${metrics}`))
    expect(saved).toBe(Date.parse(newest!.time) / 1000)
    // The backup of another cluster is not tested either, whatever its name.
    await hostOutput(
      'node1',
      `cd /var/backups/etcd; mkdir abc; for end in db info; do cp */${newest!.name}.$end abc/2099-01-01T00-00-00Z-node1.$end; done`,
    )
    expect((await runUnit('node1', 'etcd-backup-test')).journal).toContain(`tested ${newest!.name}.db`)
    await hostOutput('node1', "rm -r /var/backups/etcd/abc; sed -i '/^tested=/d' /var/backups/etcd/*/*.info")
  })

  test('the last backup before a large drop of keys stays', async () => {
    const [full] = await listedBackups(site)
    await hostOutput('node1', 'etcdctl del /keys/1 /keys/9')
    expect(warningsOf(await site.run('backup now --on node1'))).toMatch(/dropped from 120 to \d+, .* stays for 14 days/)
    for (let run = 0; run < 3; run++) await expectSaved('node1')
    const kept = (await listedBackups(site)).filter(({ isFutureDated }) => !isFutureDated)
    expect(kept).toHaveLength(4)
    expect(kept.at(-1)).toMatchObject({ name: full!.name, drop: { keptUntil: expect.any(String) } })
    expect(await listText()).toContain(`${full!.name} is the last backup before a drop from 120 to`)
  })

  test('copyWith writes to a mounted directory, and status reports at once if it is not mounted', async () => {
    await hostOutput(
      'node2',
      "mkdir /mnt/nfs; cp /etc/fstab /root; echo 'copies /mnt/nfs tmpfs noauto 0 0' >>/etc/fstab",
    )
    site.edit({ backup: { ...backup, copyWith: ['cp', '{file}', '/mnt/nfs/{name}'] } })
    await expectDone(site.run('up'))
    await postponeTimer()
    const unmounted = await site.run('backup now --on node2')
    expect(problemText(unmounted)).toContain('/mnt/nfs is in /etc/fstab, but not mounted')
    expect(await backupStatus(site)).toMatchObject({ code: 4, warnings: expect.stringContaining('could not copy') })
    await hostOutput('node2', 'mount /mnt/nfs; cp /root/fstab /etc')
    expect((await site.run('backup now --on node2')).stdout).toContain('copyWith has copied it')
    expect(await hostOutput('node2', 'ls /mnt/nfs | wc -l; umount /mnt/nfs')).toBe('2\n')
    expect((await backupStatus(site)).code).toBe(0)
    site.edit({ backup })
    await expectDone(site.run('up'))
    await postponeTimer()
  })

  test('a backup of a damaged member is marked, and another member is saved instead', async () => {
    await writeRightValue()
    const { leader } = await leadership('node1')
    await damage(hosts.find((host) => host !== leader && host !== 'node1')!)
    const now = await site.run('backup now')
    expect(now.code, now.stdout).toBe(1)
    expect(problemText(now)).toMatch(/the data of node\d differs from that of node\d, node\d.*status --deep/)
    const all = await listedBackups(site)
    const latest = all.filter(({ revision }) => revision === all[0]!.revision)
    const suspects = latest.filter(({ suspect }) => suspect !== null)
    expect(suspects.length).toBeGreaterThan(0)
    expect(latest.length - suspects.length).toBe(3)
    for (const { host, name, suspect } of latest) {
      const found = await hostOutput(host as NodeName, `grep -c ${rightValue} /var/backups/etcd/*/${name}.db || :`)
      expect(found === '0\n', name).toBe(suspect !== null)
    }
    expect(await backupStatus(site)).toMatchObject({
      code: 1,
      warnings: expect.stringContaining(`${suspects[0]!.member}: its data differs from that of other members`),
    })
    expect(await listText()).toContain(`${suspects[0]!.name} is suspect: the data of ${suspects[0]!.member} differs`)
  })

  test('the restore takes the newest good backup, and shows the drop and the wrong date', async () => {
    await expectDone(site.run('down --yes'))
    const run = await site.run('snapshot restore --latest')
    expect(run.code, run.stdout).toBe(0)
    expect(notesOf(run)).toContain('compared all keys and values')
    expect(warningsOf(run)).toMatch(/has a date in the future[^]*dropped from 120 to[^]*snapshot restore 2\d+-/)
    expect(await hostOutput('node1', 'etcdctl get damaged --print-value-only')).toBe(`${rightValue}\n`)
    await postponeTimer()
    // A restored cluster has an empty record that raises its revision.
    await expectSaved('node1')
    const [newest] = await listedBackups(site)
    const file = `${site.folder}/restored.db`
    await expectDone(site.run(['backup fetch', newest!.name, file]))
    await expectDone(site.run(['snapshot test', file]))
  })
})
