import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { program } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { listedBackups } from '../support/backups.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, notesOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2']
const keys = 70
const patiently = { timeout: 90_000, interval: 100 }
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts, { backup: { every: '90d' } })
  await onAll('systemctl stop etcd-backup.timer')
  await putMegabytes(keys, 'large$i')
})
afterAll(() => site.remove())

async function onAll(script: string): Promise<string> {
  return (await Promise.all(hosts.map((host) => hostOutput(host, script)))).join('')
}

const parts = (): string[] => readdirSync(site.folder).filter((name) => name.includes('.etcd-deploy.'))
const onHosts = (): Promise<string> =>
  onAll('ls /var/lib/etcd-deploy/etcd/snapshot.*/ /etc/tmpfiles.d/etcd-* 2>/dev/null || :')

async function sentBytes(): Promise<number> {
  const lines = (await onAll('cat /sys/class/net/eth0/statistics/tx_bytes')).trim().split('\n')
  return lines.reduce((sum, line) => sum + Number(line), 0)
}

test('on a slow link, a killed snapshot save resumes, is compressed, and leaves nothing behind', async () => {
  await onAll('tc qdisc add dev eth0 root tbf rate 8mbit burst 64kb latency 20ms')
  onTestFinished(async () => void (await onAll('tc qdisc del dev eth0 root')))
  const file = join(site.folder, 'large.db')
  const words = [program, 'snapshot', 'save', '-i', site.file, file]
  const child = spawn(process.execPath, words, { env: { ...process.env, ...site.env }, stdio: 'ignore' })
  const ended = once(child, 'close')
  try {
    await expect.poll(() => parts().some((name) => statSync(join(site.folder, name)).size > 0), patiently).toBe(true)
    // The download must not end before the snapshot is complete on its host.
    child.kill('SIGSTOP')
    await expect
      .poll(() => onAll('cat /var/lib/etcd-deploy/etcd/snapshot.*/header || :'), patiently)
      .toContain('revision')
  } finally {
    child.kill('SIGKILL')
  }
  await ended

  const before = await sentBytes()
  const run = await site.run(['snapshot save', file])
  expect(run.code, run.stderr).toBe(0)
  expect(run.stderr).toMatch(/that of an interrupted run[^]*resuming the download after/)
  expect((await sentBytes()) - before).toBeLessThan((keys * 1e6) / 3)
  expect(await snapshotStatus(file)).toMatchObject({ totalKeys: keys, sha256: JSON.parse(run.stdout).sha256 })
  expect([parts(), await onHosts()]).toEqual([[], ''])
  await expect.poll(() => onAll("systemctl list-units --no-legend 'run-*.service'"), patiently).toBe('')
})

test('with --use-backup, a removal saves a backup on the host that stays, and downloads nothing', async () => {
  await hostOutput('node1', 'etcdctl put later yes')
  const run = await site.run(['member remove', 'node2', '--use-backup', '--yes'])
  await expectDone(Promise.resolve(run))
  const [backup] = await listedBackups(site)
  expect(backup).toMatchObject({ host: 'node1', keys: keys + 1 })
  expect(notesOf(run)).toContain(`instead of a snapshot: backup ${backup?.name} on node1`)
  expect(notesOf(run)).not.toContain('snapshot saved')

  const file = join(site.folder, 'fetched.db')
  await expectDone(site.run(['backup fetch', backup?.name ?? '', file]))
  expect(await snapshotStatus(file)).toMatchObject({ totalKeys: keys + 1 })
})
