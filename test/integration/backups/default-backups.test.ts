import { afterAll, beforeAll, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { backupStatus, expectSaved, listedBackups, runUnit, warningsOf } from '../support/backups.ts'
import { eventsOf, expectDone, notesOf, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

// The tests follow one cluster, whose inventory has no `backup` at first.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const folder = '/var/backups/etcd'
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts })
})

afterAll(() => site.remove())

async function done(command: string | string[]): Promise<Run> {
  const running = site.run(command)
  await expectDone(running)
  return running
}

async function hoursToNextBackup(host: NodeName): Promise<number> {
  const timers = await hostOutput(host, 'systemctl list-timers -o json etcd-backup.timer')
  const [{ next }] = JSON.parse(timers) as [{ next: number }]
  return Math.round((next / 1000 - Date.now()) / 3_600_000)
}

test('a host that cannot keep backups does not keep the cluster from forming, and status reports it', async () => {
  await hostOutput('node3', 'mkdir -p /var/backups; mount -t tmpfs -o ro none /var/backups')
  const up = await done('up')
  expect(warningsOf(up)).toMatch(/this host may save no backups: .*Read-only file system/)
  const status = JSON.parse((await site.run('status')).stdout) as ClusterStatus
  expect(status).toMatchObject({ exitCode: 4, drift: { changes: [{ host: 'node3' }] } })
  await hostOutput('node3', 'umount /var/backups')
  expect(summaryOf(await done('up')).changed).toEqual(['node3'])
})

test('the hosts spread their turns over six hours, and nothing is left to do', async () => {
  expect(await Promise.all(hosts.map(hoursToNextBackup))).toEqual([0, 2, 4])
  expect(await hostOutput('node1', 'systemctl is-enabled etcd-backup.timer etcd-backup-test.timer')).toBe(
    'enabled\nenabled\n',
  )
  expect(await backupStatus(site)).toMatchObject({ code: 0, backups: { everySeconds: 21_600, testSeconds: 604_800 } })
  await expectDone(site.run(['plan', '--detailed-exitcode']))
})

test('status reports stopped timers and a deleted directory, and its advice repairs both', async () => {
  await hostOutput('node2', `systemctl stop etcd-backup.timer etcd-backup-test.timer; rmdir ${folder}`)
  const { exitCode, warnings } = JSON.parse((await site.run('status')).stdout) as ClusterStatus
  expect([exitCode, warnings.map(({ code }) => code)]).toEqual([4, ['backup-not-set-up', 'backup-timer-stopped']])
  for (const { next } of warnings) await hostOutput('node2', next.join().replace(/.* -- /, ''))
  expect(await backupStatus(site)).toMatchObject({ code: 0, warnings: '' })
})

test('a deleted and compacted key comes back from a backup of the timer', async () => {
  await hostOutput('node1', 'etcdctl put /shop/apples 3')
  await expectSaved('node1')
  expect(await runUnit('node1', 'etcd-backup-test')).toMatchObject({ result: 'success' })
  await hostOutput(
    'node1',
    `etcdctl del /shop/apples; etcdctl put other 1
    etcdctl compact --physical $(etcdctl get other -w fields | sed -n 's/"Revision" : //p')`,
  )
  await expectDone(site.run(['keys restore', '/shop/apples', '--revision', '2', '--yes']))
  expect(await hostOutput('node2', 'etcdctl get /shop/apples --print-value-only')).toBe('3\n')
})

test('backup now keeps the turns apart', async () => {
  await expectDone(site.run('backup now'))
  expect(await Promise.all(hosts.slice(1).map(hoursToNextBackup))).toEqual([2, 4])
})

test('on a disk that other files fill to 85 %, a host still saves, and keeps only the newest backup', async () => {
  await hostOutput('node2', `mount -t tmpfs -o size=640m small ${folder}; fallocate -l 544M ${folder}/other`)
  await expectSaved('node2')
  const journal = await expectSaved('node2')
  const left = await hostOutput('node2', `basename -a ${folder}/*/*.db; umount ${folder}`)
  expect(left).toBe(`${/^saved .*\/(\S+\.db)/m.exec(journal)?.[1]}\n`)
})

test('backup: false removes the timers; without it, a cluster with data gets a backup at once', async () => {
  site.edit({ backup: false })
  await expectDone(site.run('up'))
  expect(await hostOutput('node1', 'systemctl list-timers --all')).not.toContain('etcd')
  expect(JSON.parse((await site.run('status')).stdout)).toMatchObject({ exitCode: 0, backupsOff: true })

  // A timer of the user has the same name.
  await hostOutput('node3', 'echo "# mine" >/etc/systemd/system/etcd-backup.timer')
  delete site.inventory.backup
  site.edit({})
  const before = await listedBackups(site)
  const up = await done('up')
  expect(await listedBackups(site)).toHaveLength(before.length + 1)
  expect(warningsOf(up)).toContain('does not manage these files: /etc/systemd/system/etcd-backup.timer')
  expect((await backupStatus(site)).code).toBe(4)
})

test('down --purge names the clients, and deletes the backups except a renamed one', async () => {
  const { name, clusterId } = (await listedBackups(site)).find(({ host }) => host === 'node3')!
  await hostOutput('node3', `cd ${folder}/${clusterId}; for end in db info; do cp ${name}.$end kept.$end; done`)
  await hostOutput(
    'node1',
    `. /etc/etcd-backup/settings; cp /opt/etcd/bin/etcdctl /root/shop
    systemd-run --unit=shop /root/shop --endpoints=$own --cacert=$ca --cert=$cert --key=$key watch /shop; sleep 1`,
  )
  const down = await done(['down', '--purge', '--yes'])
  expect(eventsOf(down, 'warning')).toContainEqual(
    expect.objectContaining({ code: 'client-at-risk', message: expect.stringContaining('shop') }),
  )
  expect(notesOf(down)).toContain(`node3: --purge deletes these backups in ${folder}: ${name}`)
  for (const host of ['node1', 'node2'] as const) expect((await onHost(host, `test -e ${folder}`)).code, host).toBe(1)
  expect(await hostOutput('node3', `ls ${folder}/${clusterId}; cat /etc/systemd/system/etcd-backup.timer`)).toBe(
    'kept.db\nkept.info\n# mine\n',
  )
})
