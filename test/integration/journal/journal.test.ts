import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { BackupsJson } from '#features/backups/list.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { postponeTimer, putKeys, runUnit, warningsOf } from '../support/backups.ts'
import { hideHosts, ownEtcdctl } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, expectDone, notesOf, problemsOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { grantLeases, ttlsUnder } from './leases.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const backup = { every: '6h', test: '7d', journal: '1m', copyWith: ['cp', '{file}', '/mnt/{name}'] }
const long = { timeout: 400_000 }
let site: Site
let beforeMistake: string

beforeAll(async () => {
  site = await newCluster(hosts, { backup })
  await Promise.all(hosts.map((host) => postponeTimer(host)))
})
afterAll(() => site.remove())

test('the timer saves and copies the journal, and status and backup list show it', long, async () => {
  await expect
    .poll(() => hostOutput('node1', 'ls /var/backups/etcd/*/journal || :'), { timeout: 60_000, interval: 1000 })
    .toContain('.journal.gz')
  await stopTimers(hosts)
  await saveOn('node2')
  await hostOutput('node1', putKeys(1, 100))
  await expectDone(site.run(['backup now', '--on', 'node1']))
  await hostOutput(
    'node1',
    `${putKeys(101, 120)}; etcdctl put leased v --lease=$(etcdctl lease grant 3000 | cut -d ' ' -f 2)`,
  )
  await saveOn('node1')
  await saveOn('node2')
  beforeMistake = new Date().toISOString()
  await hostOutput('node1', 'etcdctl del /keys/ --prefix; etcdctl put later v')
  // This saves the journal before it compacts.
  await expectDone(site.run(['space', '--reclaim', '--yes']))

  expect(await status()).toMatchObject({
    exitCode: 0,
    journal: { revision: 6, lags: false, copyLags: false, gap: null },
  })
  const { spans } = JSON.parse((await site.run('backup list')).stdout) as BackupsJson
  expect(spans).toMatchObject([{ fromRevision: 2, toRevision: 6 }])
  expect(await hostOutput('node1', 'ls /mnt | sed "s/.*[.]//" | sort | uniq -c')).toMatch(/1 db\n +2 gz\n +1 info/)
})

test('the tests prove the journal, and find a damaged segment', long, async () => {
  await expectDone(site.run(['backup now', '--on', 'node2']))
  expect(await notes(['snapshot test', '--at', beforeMistake])).toMatch(
    /adds 2 revisions[^]*121 keys, revision 4; compared all keys[^]*at revision 6, .* has the same keys, values and revisions/,
  )
  expect(problemsOf(await site.run(['snapshot test', '--revision', '99']))).toMatchObject([
    { code: 'moment-not-restorable' },
  ])

  await hostOutput('node1', 'for file in /var/backups/etcd/*/journal/*.gz; do echo >>$file; done')
  expect(await runUnit('node1', 'etcd-backup-test')).toMatchObject({
    result: 'exit-code',
    journal: expect.stringContaining('do not match their checksums'),
  })
})

test('each gap starts a backup, and status reports one that stays', long, async () => {
  // The history after its backup is compacted.
  expect(await saveOn('node1')).toContain('so it starts a new backup')
  await expect
    .poll(() => hostOutput('node1', 'ls /var/backups/etcd/*/*.db | wc -l; systemctl is-active etcd-backup || :'), {
      timeout: 60_000,
      interval: 1000,
    })
    .toBe('2\ninactive\n')
  const failing = '/run/systemd/system/etcd-backup.service.d'
  await hostOutput(
    'node1',
    `mkdir ${failing}; printf '[Service]\\nExecStartPre=/bin/false\\n' >${failing}/fail.conf; systemctl daemon-reload
     etcdctl put later 7; etcdctl put later 8; etcdctl compact 8`,
  )
  const said = await saveOn('node1')
  expect(said).toContain('revisions 7 to 8 were compacted')
  expect(said).toContain('so it starts a new backup')
  expect(await status()).toMatchObject({ exitCode: 4, journal: { gap: { from: 7, to: 8 } } })
  await hostOutput('node1', `rm -r ${failing}; systemctl daemon-reload`)
})

test('--replace goes back to the time before the mistake, with the journal of another host', long, async () => {
  const said = await notes(['snapshot restore', '--replace', '--at', beforeMistake, '--yes'])
  await stopTimers(hosts)
  expect(said).toMatch(/up to revision 4, and continues from revision 10000000\d\d/)
  expect(await keys()).toHaveLength(121)
  const lease = /"Lease" : (\d+)/.exec(await hostOutput('node1', 'etcdctl get leased -w fields'))?.[1] ?? '0'
  expect(await hostOutput('node1', `etcdctl lease timetolive ${BigInt(lease).toString(16)}`)).toContain('TTL(3000s)')
})

test('after that restore, the journal of each host continues the first backup by itself', long, async () => {
  await hostOutput('node1', 'etcdctl put /keys/after-restore v')
  const { clusterId } = await status()
  const folder = `/var/backups/etcd/${clusterId}`
  const revision = await hostOutput('node1', `sed -n 's/^revision=//p' ${folder}/*.info`)
  for (const host of hosts) {
    await saveOn(host)
    expect(await hostOutput(host, `ls ${folder}/journal`), host).toContain(`${clusterId}-${revision.trim()}-`)
  }
})

test('recover uses the journal if it is newer than the survivor', long, async () => {
  await expectDone(site.run(['backup now', '--on', 'node1']))
  // One run has no time for all of these, and the stopped survivor knows them.
  await grantLeases(site, '/known/', 2000, 86_400)
  await hostOutput('node1', 'systemctl stop etcd')
  await expect.poll(() => hostOutput('node2', `${ownEtcdctl} del /keys/ --prefix`), { timeout: 30_000 }).toMatch(/^\d+/)
  await saveOn('node1')
  await Promise.all(hosts.slice(1).map((host) => hostOutput(host, 'systemctl stop etcd')))
  await hideHosts(hosts.slice(1))
  const run = await site.run(['recover', '--gone', 'node2,node3', '--yes'], { timeoutMs: 300_000 })
  expect(run.code, eventText(run)).toBe(0)
  expect(notesOf(run)).toMatch(
    /adds 2001 revisions .*replay takes about .*--no-journal[^]*source: backup .* with the journal/,
  )
  expect(warningsOf(run)).not.toContain('TTL')
  await stopTimers(['node1'])
  expect(await ttlsUnder(site, '/known/')).toEqual({ 86_400: 2000 })
  await hostOutput('node1', 'etcdctl del /known/ --prefix')
  expect(await keys()).toEqual(['leased'])
})

test('after the loss of all hosts, the copies restore everything but the last interval', long, async () => {
  await expectDone(site.run('backup now'))
  for (const key of ['first', 'second']) {
    await hostOutput('node1', `etcdctl put ${key} v`)
    await saveOn('node1')
  }
  await hostOutput('node1', 'etcdctl put unsaved v')
  const copies = join(site.folder, 'copies')
  mkdirSync(copies)
  execFileSync('tar', ['-xzC', copies], {
    input: Buffer.from(await hostOutput('node1', 'tar -czC /mnt . | base64'), 'base64'),
  })
  // The loss has cut off the copy of a further backup.
  writeFileSync(join(copies, 'test-2099-01-01T00-00-00Z-node1.db'), 'cut off')
  await labReset(['node1'])

  const run = await site.run(['recover', '--from', copies, '--yes'])
  expect(run.code, eventText(run)).toBe(0)
  expect(warningsOf(run)).toContain('has no .info file')
  expect(await keys()).toEqual(['first', 'leased', 'second'])
})

async function stopTimers(on: readonly NodeName[]): Promise<void> {
  const waits = 'while [ "$(systemctl is-active etcd-backup-journal)" = activating ]; do sleep 0.2; done'
  await Promise.all(on.map((host) => hostOutput(host, `systemctl stop etcd-backup-journal.timer; ${waits}`)))
  await Promise.all(on.map((host) => postponeTimer(host)))
}

async function saveOn(host: NodeName): Promise<string> {
  const { result, journal } = await runUnit(host, 'etcd-backup-journal')
  expect(result, journal).toBe('success')
  return journal
}

async function status(): Promise<ClusterStatus> {
  return JSON.parse((await site.run('status')).stdout) as ClusterStatus
}

async function notes(command: string[]): Promise<string> {
  const run = await site.run(command, { timeoutMs: 300_000 })
  expect(run.code, eventText(run)).toBe(0)
  return notesOf(run)
}

async function keys(): Promise<string[]> {
  return (await hostOutput('node1', "etcdctl get '' --prefix --keys-only")).split('\n').filter((line) => line !== '')
}
