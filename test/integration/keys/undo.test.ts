import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { KvClient } from '#etcd/kv/client.ts'
import type { KeysDiffJson } from '#features/keys/diff.ts'
import type { KeyJson } from '#features/keys/get.ts'
import type { KeysLogJson } from '#features/keys/log/text.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { expectSaved, listedBackups, runUnit } from '../support/backups.ts'
import { holdLock } from '../support/hold-lock.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, expectDone, problemsOf, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { readContents, deleteKeys, directClient, fillKeys, restoredBy } from './client.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site
let kv: KvClient

beforeAll(async () => {
  site = await newCluster(hosts, { backup: { every: '6h', journal: '1m' }, settings: { 'max-txn-ops': 125 } })
  for (const host of hosts) await hostOutput(host, 'systemctl stop etcd-backup.timer etcd-backup-journal.timer')
  // The certificate is the login.
  await hostOutput(
    'node1',
    'etcdctl user add root --no-password; etcdctl user grant-role root root; etcdctl auth enable',
  )
  kv = await directClient(site)
})
afterAll(() => {
  kv.close()
  site.remove()
})

const put = async (key: string, value: string): Promise<number> =>
  (await kv.txn({ writes: [{ type: 'put', key: Buffer.from(key), value: Buffer.from(value) }] })).revision
const compact = async (): Promise<string> => hostOutput('node1', `etcdctl compact ${(await kv.head()).revision}`)

async function saveJournal(): Promise<void> {
  const { result, journal } = await runUnit('node1', 'etcd-backup-journal')
  expect(result, journal).toBe('success')
}

/** Marks have whole seconds, and may be rounded up. */
async function timeAfterMarks(): Promise<Date> {
  await sleep(2100)
  return new Date()
}

const warningCodes = (run: Run): unknown[] => eventsOf(run, 'warning').map(({ code }) => code)

async function answerOf<T>(command: string[], code = 0): Promise<T> {
  const run = await site.run(command)
  expect(run.code, run.stdout + run.stderr).toBe(code)
  return JSON.parse(run.stdout) as T
}

test('the log shows a deletion, and a killed restore resumes after a compaction, without overwriting a new write', async () => {
  await fillKeys(kv, '/app/', 6000)
  const revision = await put('/app/config', 'a secret')
  const before = await readContents(kv, '/app/')
  await deleteKeys(kv, '/app/')
  const { changes } = await answerOf<KeysLogJson>(['keys log', '/app/'])
  expect(changes.at(-1)).toMatchObject({ change: 'deleted', count: 6001, revisionBefore: revision })

  const restore = ['keys restore', '/app/', '--revision', String(revision)]
  const unasked = await site.run(restore)
  expect(problemsOf(unasked)).toMatchObject([{ code: 'input-needed' }])
  expect(
    eventsOf(unasked, 'note')
      .flatMap(({ lines = [] }) => lines)
      .join(),
  ).toMatch(/bring back 6,001 keys.*not atomic/)
  expect(unasked.stdout).not.toContain('a secret')
  expect(readdirSync(join(site.folder, '.etcd-deploy/snapshots'))).toEqual(['.gitignore'])

  const killed = await site.run([...restore, '--yes'], { killAfter: '"type":"progress".*of 6,001 keys' })
  expect(killed.signal, killed.stdout).toBe('SIGKILL')
  expect(Object.keys(await readContents(kv, '/app/')).length).toBeLessThan(6001)
  await put('/app/config', 'newer')
  await compact()
  const resumed = await site.run([...restore, '--yes'])
  const { undoFile, ...result } = restoredBy(resumed)
  expect([resumed.code, result]).toMatchObject([4, { written: 6000, conflicts: ['/app/config'] }])
  expect(await readContents(kv, '/app/')).toEqual({ ...before, '/app/config': 'newer' })
  expect(statSync(undoFile ?? '').mode & 0o777).toBe(0o600)

  await put('/app/000007', 'mine')
  const undone = await site.run(['keys restore', '--undo', undoFile ?? '', '--yes'])
  expect(restoredBy(undone)).toMatchObject({ written: 5999, leftOut: { rewritten: 1 } })
  expect(await readContents(kv, '/app/')).toEqual({ '/app/000007': 'mine', '/app/config': 'newer' })
})

test('a restore that must wait for another run keeps the old values, although that run compacts', async () => {
  const restore = ['keys restore', '/wait/', '--revision', String(await put('/wait/a', 'old')), '--yes']
  await deleteKeys(kv, '/wait/')
  let release: (() => void) | undefined
  onTestFinished(() => release?.())
  await holdLock('node1', 'a colleague', (close) => (release = close))
  expect(problemsOf(await site.run(restore))).toMatchObject([
    { code: 'cluster-locked', next: [expect.any(String), expect.stringContaining('the old values are saved')] },
  ])
  await compact()
  release?.()
  expect(restoredBy(await site.run(restore))).toMatchObject({ written: 1 })
  expect(await readContents(kv, '/wait/')).toEqual({ '/wait/a': 'old' })
})

test('after Ctrl-C, --abort gives the restore up, and its file undoes what was written', async () => {
  const revision = await fillKeys(kv, '/stop/', 6000)
  await deleteKeys(kv, '/stop/')
  const stopped = await site.run(['keys restore', '/stop/', '--revision', String(revision), '--yes'], {
    killAfter: '"type":"progress".*of 6,000 keys',
    signal: 'SIGINT',
  })
  expect(stopped.code, stopped.stdout + stopped.stderr).toBe(130)
  expect(summaryOf(stopped)).toMatchObject({ stateChanged: true })
  expect(await readContents(kv, '/stop/')).not.toEqual({})
  const [, file = ''] = /is given up.*--undo ([^" ]+)/.exec((await site.run(['keys restore', '--abort'])).stdout) ?? []
  const undone = await site.run(['keys restore', '--undo', file, '--yes'])
  expect(undone.code, undone.stdout).toBe(0)
  expect(await readContents(kv, '/stop/')).toEqual({})
})

test('a time that is earlier than all marks names keys log', async () => {
  const run = await site.run(['keys restore', '/app/', '--at', '1h ago', '--yes'])
  expect(problemsOf(run)).toMatchObject([
    { code: 'time-unknown', next: [expect.stringContaining('keys log /app/'), expect.any(String)] },
  ])
})

test('after a compaction, the keys come from a backup and the journal', async () => {
  const early = await put('/site/a', 'early')
  const saved = await put('/site/a', 'saved')
  await expectSaved('node1')
  await put('/site/b', 'journaled')
  const revision = await put('/site/c', 'too')
  await saveJournal()
  const at = await timeAfterMarks()
  await deleteKeys(kv, '/site/')
  await put('/site/b', 'wrong')
  await put('/site/d', 'wrong')
  await saveJournal()
  await compact()

  const diff = (...moment: string[]): Promise<KeysDiffJson> => answerOf(['keys diff', '/site/', ...moment], 4)
  expect(await diff('--revision', String(saved))).toMatchObject({ source: { kind: 'backup' }, counts: { deleted: 1 } })
  const { keys } = await diff('--revision', String(early), '--values')
  expect(keys[0]).toMatchObject({ key: '/site/a', values: { past: btoa('early'), present: null } })
  const name = (await listedBackups(site))[0]?.name ?? ''
  expect(await answerOf(['keys get', '/site/a', '--from', name])).toMatchObject({ value: btoa('saved') })
  const { changes } = await answerOf<KeysLogJson>(['keys log', '/site/'])
  expect(changes.find(({ change }) => change === 'deleted')).toMatchObject({
    revisionBefore: revision,
    after: expect.any(String),
    before: expect.any(String),
  })
  expect((await diff('--at', at.toISOString())).source).toMatchObject({ kind: 'journal', revision })
  const run = await site.run(['keys restore', '/site/', '--at', at.toISOString(), '--overwrite', '--prune', '--yes'])
  expect(restoredBy(run)).toMatchObject({ written: 4 })
  expect(await readContents(kv, '/site/')).toEqual({ '/site/a': 'saved', '/site/b': 'journaled', '/site/c': 'too' })
  expect(problemsOf(await site.run(['keys diff', '--revision', '2']))).toMatchObject([
    { code: 'moment-not-restorable' },
  ])
})

test('a gap of the journal is named, and a namespace that was deleted in it comes from the last backup', async () => {
  await put('/registry/namespaces/shop', '{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop"}}')
  await expectSaved('node1')
  await saveJournal()
  const first = await put('/gap/a', 'lost')
  const at = (await timeAfterMarks()).toISOString()
  await deleteKeys(kv, '/gap/')
  await deleteKeys(kv, '/registry/')
  await put('/after', 'the gap')
  await compact()
  await expectSaved('node1')
  await saveJournal()
  const restore = (...args: string[]): Promise<Run> => site.run(['keys restore', ...args, '--yes'])
  expect(problemsOf(await restore('/gap/', '--at', at))).toMatchObject([
    {
      code: 'key-not-found',
      exitCode: 1,
      next: [expect.stringContaining(`gap from revision ${first}`), expect.any(String)],
    },
  ])
  const [existing, namespace] = [await restore('/site/', '--at', at), await restore('--namespace', 'shop')]
  expect([existing.code, warningCodes(existing)]).toEqual([0, expect.arrayContaining(['journal-gap'])])
  expect([restoredBy(namespace).written, warningCodes(namespace)]).toEqual([
    1,
    expect.arrayContaining(['namespace-from-backup']),
  ])
})

test(
  'after a restore of the cluster, a moment is found in the cluster that served then',
  { timeout: 400_000 },
  async () => {
    await expectSaved('node1')
    const good = await put('/routes/a', 'route')
    await deleteKeys(kv, '/routes/')
    const order = await put('/orders/x', 'paid')
    await saveJournal()
    const earlier = (await timeAfterMarks()).toISOString()
    await expectDone(
      site.run(['snapshot restore', '--replace', '--revision', `${good}`, '--yes'], { timeoutMs: 300_000 }),
    )
    kv.close()
    kv = await directClient(site)
    const later = (await timeAfterMarks()).toISOString()

    expect(await answerOf(['keys get', '/orders/x', '--revision', `${order}`])).toMatchObject({ value: btoa('paid') })
    expect(await answerOf(['keys diff', '--at', later])).toMatchObject({ source: { kind: 'history' } })
    const log = await answerOf<KeysLogJson>(['keys log', '/orders/'])
    expect(log).toMatchObject({ changes: [{ from: order }], restores: [{ from: order + 1 }] })
    expect(log.missing.filter(({ to }) => to > order)).toEqual([])
    const run = await site.run(['keys restore', '/orders/', '--at', earlier, '--yes'])
    expect([run.code, warningCodes(run)]).toEqual([0, expect.arrayContaining(['moment-of-other-cluster'])])
    expect(await readContents(kv, '/orders/')).toEqual({ '/orders/x': 'paid' })
  },
)

test('the transport openssh reaches the member, also if sshd forwards nothing', async () => {
  site.edit({ ssh: { ...site.inventory.ssh, transport: 'openssh' } })
  const value = 'v'.repeat(1_000_000)
  await put('/large', value)
  const expectValue = async (): Promise<void> =>
    expect((await answerOf<KeyJson>(['keys get', '/large'])).value === btoa(value)).toBe(true)
  await expectValue()
  const config = '/etc/ssh/sshd_config.d/00-closed.conf'
  const onAll = (script: string) =>
    Promise.all(hosts.map((host) => hostOutput(host, `${script}; systemctl reload ssh`)))
  await onAll(`echo AllowTcpForwarding no >${config}`)
  onTestFinished(async () => void (await onAll(`rm ${config}`)))
  await expectValue()
  const connected = (): Promise<string[]> =>
    Promise.all(hosts.map((host) => hostOutput(host, 'pgrep -u deploy -x cat || :')))
  await expect.poll(connected, { timeout: 10_000 }).toEqual(['', '', ''])
})
