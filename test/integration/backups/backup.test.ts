import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labHost, onHost, type NodeName } from '../../lab/lab.ts'
import { listedBackups, putKeys, runUnit } from '../support/backups.ts'
import { loadClientsAt, loadClients, leadership } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, expectDone, notesOf, problemText, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const backup = { every: '6h', keep: { last: 2, daily: 3, weekly: 2 }, test: '7d' }
const folder = '/var/backups/etcd'
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts, { backup })
  await hostOutput('node1', putKeys(1, 50))
})

afterAll(() => site.remove())

function filesOn(host: NodeName): Promise<string> {
  return hostOutput(host, `find ${folder} -type f | sort`)
}

describe('with backup in the inventory', () => {
  test('each host saves the backup of another member, and not of the leader', async () => {
    const { leader } = await leadership('node1')
    await expectDone(site.run('backup now'))
    const backups = await listedBackups(site)
    expect(backups.map(({ host }) => host).toSorted()).toEqual(hosts)
    for (const host of hosts) {
      const from = await hostOutput(host, `sed -n s/^from=//p ${folder}/*/*.info`)
      expect(from).not.toContain(labHost(host).address)
      expect(from).not.toContain(labHost(leader as NodeName).address)
      expect(await hostOutput(host, `find ${folder} -type f -not -perm 600`)).toBe('')
    }
  })

  test('a backup can be fetched and restored, and the host records the test', async () => {
    const [newest] = await listedBackups(site)
    const file = join(site.folder, 'fetched.db')
    await expectDone(site.run(['backup fetch', newest!.name, file]))
    expect(await snapshotStatus(file)).toMatchObject({ revision: newest!.revision })
    for (const which of [file, '--latest']) {
      const run = await site.run(['snapshot test', which])
      expect(notesOf(run), run.stdout + run.stderr).toMatch(/restored in .* 50 keys, .*compared all keys and values/)
    }
    expect((await listedBackups(site))[0]).toMatchObject({
      name: newest!.name,
      keys: 50,
      tested: expect.stringMatching(/^2/),
    })
    expect(await runUnit('node1', 'etcd-backup-test')).toMatchObject({ result: 'success' })
    for (const host of hosts)
      expect(await hostOutput(host, 'find /var -name "*.test.*" -o -name etcd-deploy-test')).toBe('')
  })

  test('the timers run by themselves, at another time on each host', async () => {
    const soon = '/run/systemd/system/etcd-backup.timer.d'
    const next = 'systemctl show -p NextElapseUSecMonotonic --value etcd-backup.timer'
    const times = await Promise.all(hosts.map((host) => hostOutput(host, next)))
    expect(new Set(times).size).toBe(3)
    const before = await filesOn('node2')
    await hostOutput(
      'node2',
      `mkdir -p ${soon}; printf '[Timer]\\nOnActiveSec=1s\\nAccuracySec=1ms\\n' >${soon}/soon.conf; systemctl daemon-reload; systemctl restart etcd-backup.timer`,
    )
    await expect.poll(() => filesOn('node2'), { timeout: 20_000 }).not.toBe(before)
    await hostOutput('node2', `rm ${soon}/soon.conf; systemctl daemon-reload; systemctl restart etcd-backup.timer`)
    const up = await site.run('up')
    expect(summaryOf(up).changed, up.stdout).toEqual([])
  })

  test('the last backups stay, and the newest of each day and week; those of an earlier cluster all stay', async () => {
    const earlier = `${folder}/abc`
    // Two backups on each of the last 30 days, in this cluster and in an earlier one.
    await hostOutput(
      'node1',
      `cd ${folder}/*/; mkdir ${earlier}; new=$(ls *.db | tail -n 1)
      for day in $(seq 30); do for hour in 06 18; do
        name=$(date -u -d "-$day day" +%F)T$hour-00-00Z-node1
        for to in . ${earlier}; do cp "$new" "$to/$name.db"; cp "\${new%.db}.info" "$to/$name.info"; done
      done; done`,
    )
    expect((await runUnit('node1')).result).toBe('success')
    const names = async (path: string) =>
      (await hostOutput('node1', `cd ${path}; ls *.db`)).trim().split('\n').toReversed()
    expect(await names(earlier)).toHaveLength(60)
    const all = [...new Set([...(await names(`$(ls -d ${folder}/*/ | grep -v abc)`)), ...(await names(earlier))])]
    const kept = await names(`$(ls -d ${folder}/*/ | grep -v abc)`)
    expect(kept).toEqual(expectedOf(all.toSorted().toReversed()))
    expect(await hostOutput('node1', `cd ${folder}; ls */*.info | wc -l`)).toBe(`${60 + kept.length}\n`)
    await hostOutput('node1', `rm -r ${earlier}`)
  })
})

/** The rule of `keep`, worked out in another way than on the hosts. */
function expectedOf(names: string[]): string[] {
  const day = (name: string): number => Date.parse(name.slice(0, 10)) / 86_400_000
  // 1 January 1970 was a Thursday, and weeks begin on Monday.
  const week = (name: string): number => Math.floor((day(name) + 3) / 7)
  const newest = (unit: (name: string) => number, count: number): string[] =>
    names.filter((name, index) => names.findIndex((other) => unit(other) === unit(name)) === index).slice(0, count)
  const { last, daily, weekly } = backup.keep
  const kept = [...names.slice(0, last), ...newest(day, daily), ...newest(week, weekly)]
  return names.filter((name) => kept.includes(name))
}

describe('a backup that fails ends its unit with an error, and clients notice nothing', () => {
  test('a full disk, a failing copyWith and an expired certificate', { timeout: 300_000 }, async () => {
    const recorder = await startRecorder({ ...(await loadClients(site)), writers: 1, rate: 0.1 })
    try {
      const before = await filesOn('node1')

      await hostOutput('node1', `mount -t tmpfs -o size=20m tmpfs ${folder}`)
      expect(await runUnit('node1')).toEqual({
        result: 'exit-code',
        journal: expect.stringMatching(/backup failed: \d+ MiB free for \/var\/backups\/etcd, \d+ MiB needed/),
      })
      await hostOutput('node1', `umount ${folder}`)
      expect(await filesOn('node1')).toBe(before)

      await putExpiredCertificate('node1')
      const now = await site.run(['backup now', '--on', 'node1'])
      expect(now.code, now.stdout).toBe(1)
      expect(problemText(now)).toMatch(/backup failed: no member answers: .*has expired.*rotate-certs/)
      expect(await hostOutput('node1', 'systemctl show -p Result --value etcd-backup')).toBe('exit-code\n')
      expect(problemText(now).match(/backup failed/g), 'only the lines of this run').toHaveLength(1)
      expect(await filesOn('node1')).toBe(before)

      site.edit({
        backup: { ...backup, copyWith: ['sh', '-c', 'echo no route to the copies >&2; exit 7', 'sh', '{file}'] },
      })
      await expectDone(site.run('up'))
      expect(await runUnit('node1')).toEqual({
        result: 'exit-code',
        journal: expect.stringMatching(/no route to the copies\nbackup failed: copyWith could not copy .*-node1\.db/),
      })
      expect(await filesOn('node1')).not.toBe(before)

      site.edit({ backup: { ...backup, copyWith: ['cp', '{file}', '/var/cache/etcd-backup/{name}'] } })
      await expectDone(site.run('up'))
      expect(await runUnit('node1')).toMatchObject({ result: 'success' })
      const copies = (await hostOutput('node1', 'ls /var/cache/etcd-backup')).trim().split('\n')
      expect(copies).toEqual(
        (await listedBackups(site))
          .filter(({ host }) => host === 'node1')
          .map(({ name }) => `test-${name}.db`)
          .toSorted(),
      )
      expectUnharmed(await recorder.stop())
    } finally {
      recorder.abandon()
    }
  })

  test('a dead member: the next one is used, and without quorum the journal says what is missing', async () => {
    const recorder = await startRecorder({
      ...(await loadClientsAt(site, { node2: undefined })),
      writers: 1,
      rate: 0.1,
    })
    try {
      await hostOutput('node2', 'systemctl stop etcd')
      expect(await runUnit('node1')).toEqual({
        result: 'success',
        journal: expect.stringContaining(`from https://${labHost('node3').address}:2379`),
      })
      expectUnharmed(await recorder.stop({ members: ['node1', 'node3'] }), { longestGapMs: 5000 })
    } finally {
      recorder.abandon()
    }
    await hostOutput('node3', 'systemctl stop etcd')
    expect(await runUnit('node1')).toEqual({
      result: 'exit-code',
      journal: expect.stringMatching(/backup failed: no member answers: /),
    })
    await Promise.all(hosts.map((host) => hostOutput(host, 'systemctl start etcd')))
  })
})

/** Issues it with a copy of `pki/`, so that `up` restores the valid one. */
async function putExpiredCertificate(host: NodeName): Promise<void> {
  const copy = await newSite({ nodes: hosts, from: site })
  const notBefore = new Date(Date.now() - 2 * 86_400_000)
  const wanted = { name: 'admin', kind: 'client', cn: 'root', subject: {}, key: 'ecdsa-p256' } as const
  const store = await openSiteStore(copy)
  const [leaf] = await store.issue([{ ...wanted, dnsNames: [], ipAddresses: [], notBefore, days: 1 }])
  copy.remove()
  await hostOutput(host, 'cat >/etc/etcd-admin/admin.crt', leaf!.certificate.pem)
  await hostOutput(host, 'cat >/etc/etcd-admin/admin.key', leaf!.key.reveal())
}

describe('the timers end, and the backups stay', () => {
  const units =
    'ls /etc/systemd/system | grep backup; systemctl list-timers --all | grep etcd; ls -d /etc/etcd-backup /var/cache/etcd-backup 2>/dev/null'
  const expectEnded = async (host: NodeName, files: string): Promise<void> => {
    expect((await onHost(host, units)).stdout, host).toBe('')
    expect(await filesOn(host), host).toBe(files)
    expect(files).toMatch(/\.db\n/)
  }

  test('with backup: false, with member remove and with down', { timeout: 300_000 }, async () => {
    const files = { node1: await filesOn('node1'), node2: await filesOn('node2'), node3: await filesOn('node3') }
    const remove = await site.run(['member remove', 'node3', '--yes', '--no-snapshot'])
    expect(remove.code, remove.stdout).toBe(0)
    await expectEnded('node3', files.node3)

    site.edit({
      backup: false,
      nodes: { node1: { address: labHost('node1').address }, node2: { address: labHost('node2').address } },
    })
    const up = await site.run('up')
    expect(up.code, up.stdout).toBe(0)
    expect(eventsOf(up, 'change-begin').map(({ what }) => what)).toContainEqual(expect.stringContaining(folder))
    await expectEnded('node1', files.node1)

    site.edit({ backup })
    await expectDone(site.run('up'))
    // The cluster has data, so it gets a backup at once.
    expect(await filesOn('node1')).not.toBe(files.node1)
    files.node1 = await filesOn('node1')
    const down = await site.run(['down', '--purge', '--yes'])
    expect(down.code, down.stdout).toBe(0)
    expect(eventsOf(down, 'change-begin').map(({ what }) => what)).toContainEqual(expect.stringContaining(folder))
    for (const host of ['node1', 'node2'] as const) await expectEnded(host, files[host])
  })
})
