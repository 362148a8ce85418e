import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { BackupsJson } from '#features/backups/list.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { listedBackups, runUnit, warningsOf } from '../support/backups.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { expectDone, problemsOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import { readKeysOn, long, put } from './lost-quorum.ts'

const backup = { every: '6h', journal: '1m', copyWith: ['cp', '{file}', '/srv/copies/{name}'] }
let site: Site

beforeAll(async () => {
  site = await newCluster(['node1'], { backup })
  await hostOutput('node1', 'mkdir -p /srv/copies; systemctl stop etcd-backup.timer')
  await hostOutput('node1', 'etcdctl put first yes')
  await expectDone(site.run('backup now'))
}, long.timeout)
afterAll(() => site.remove())

test('backups in a directory that cannot be read are unknown, not missing', async () => {
  await hostOutput('node1', 'mv /var/backups/etcd /var/backups/kept; ln -s etcd /var/backups/etcd')
  const [list, status, tested] = await Promise.all(
    ['backup list', 'status', 'snapshot test --latest'].map((command) => site.run(command)),
  )
  await hostOutput('node1', 'rm /var/backups/etcd; mv /var/backups/kept /var/backups/etcd')
  expect([list!.code, (JSON.parse(list!.stdout) as BackupsJson).unread]).toEqual([1, ['node1']])
  expect(JSON.parse(status!.stdout) as ClusterStatus).toMatchObject({ exitCode: 4, backups: null })
  expect(problemsOf(tested!)).toMatchObject([{ code: 'backups-unknown' }])
})

test('a restore saves a backup, and its rerun chooses the same source', long, async () => {
  const [source] = await listedBackups(site)
  for (const count of [2, 3]) {
    const replace = site.run(['snapshot restore', '--replace', '--latest', '--yes', '--no-snapshot'])
    await expectEnd(replace, 0, new RegExp(`the newest backup is ${source!.name}`))
    await hostOutput('node1', 'systemctl stop etcd-backup.timer')
    const all = await listedBackups(site)
    expect(all).toHaveLength(count)
    expect(all[0]).toMatchObject({ clusterId: await clusterId(), copied: expect.any(String) })
  }
})

test('the writes right after a restore survive the loss of all hosts', long, async () => {
  await put('node1', 'second')
  expect(await runUnit('node1', 'etcd-backup-journal')).toMatchObject({ result: 'success' })
  const [copies, lostId] = [join(site.folder, 'copies'), await clusterId()]
  const [lost] = await listedBackups(site)
  mkdirSync(copies)
  const input = Buffer.from(await hostOutput('node1', 'tar -czC /srv/copies . | base64'), 'base64')
  execFileSync('tar', ['-xzC', copies], { input })
  await labReset(['node1'])

  // The new host has no directory for the copies.
  const recovered = await expectEnd(site.run(['recover', '--from', copies, '--yes']), 0, /with the journal/)
  expect(warningsOf(recovered)).toMatch(/may have no backup or copy yet.*copyWith could not copy/s)
  expect(await readKeysOn('node1')).toEqual(['first', 'second'])
  expect(await listedBackups(site)).toContainEqual(expect.objectContaining({ clusterId: await clusterId() }))

  const choice = new RegExp(`--cluster-id ${lostId} for .*its journal reaches revision 2\\d{9}`)
  await expectEnd(site.run(['snapshot test', copies]), 2, choice)
  for (const file of readdirSync(copies)) if (file.includes(lost!.name)) rmSync(join(copies, file))
  const alone = new RegExp(`the journal of the cluster ${lostId} reaches revision 2\\d{9} .*no backup`)
  await expectEnd(site.run(['snapshot test', copies]), 2, alone)
})

async function clusterId(): Promise<string | undefined> {
  return (await openSiteStore(site)).records.formed?.clusterId
}
