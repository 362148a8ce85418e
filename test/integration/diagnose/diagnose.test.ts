import { readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import { clients, members, put, Scene } from '../../incidents/scene.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { followAdvice, makeJournalVolatile } from '../distributions/volatile-journal.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

// A busy machine adds true findings of its own, so these tests never expect that there is no other one. The unit tests
// do, with the recordings of test/incidents.

let site: Site
beforeAll(async () => {
  // With this setting, etcd logs every request with its key.
  site = await newCluster(members, { tls: { clients }, settings: { 'warning-apply-duration': '1us' } })
})
afterAll(async () => {
  site.remove()
  await labReset(members)
})

test('diagnose names a crash and a writer, and its file gives the same answer without any secret', async () => {
  await expectDone(runEtcdDeploy(['certs', 'issue', 'planted'], { cwd: site.folder, timeoutMs: 60_000 }))
  await expectDone(site.run(['certs revoke', 'planted', '--yes']))
  const scene = new Scene(site)
  onTestFinished(() => scene.end())
  await hostOutput('node3', 'systemctl kill -s KILL etcd; sleep 1; systemctl start etcd')
  await scene.job('node1', 'export@planted-instance', 'sleep 80; echo planted-argument')
  const kv = await scene.kv()
  const value = Buffer.from('planted-value'.repeat(100))
  const key = Buffer.from('/invoices/drafts/planted-folder/planted-name')
  scene.repeat({ pauseMs: 200 }, () => kv.txn({ writes: [{ type: 'put', key, value }] }))
  scene.repeat({ pauseMs: 500 }, (turn) => put(kv, turn % 2 === 0 ? 'planted-alone' : '/tokens/planted8f3a91/x', 1))
  const processes = () => Promise.all(members.map((host) => hostOutput(host, 'systemctl show etcd -p MainPID')))
  const before = await processes()

  const file = join(site.folder, 'recording.json')
  const run = await site.run(['diagnose', '--out', file])
  expect(run.code, run.stdout + run.stderr).toBe(4)
  const { findings, load, timeline } = JSON.parse(run.stdout) as DiagnosisJson
  expect(findings).toContainEqual(expect.objectContaining({ code: 'member-crashed', hosts: ['node3'] }))
  expect(load.writers?.[0]).toMatchObject({ client: 'billing', prefix: '/invoices/drafts/' })
  expect(timeline.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['command', 'member']))
  expect(timeline.map(({ text }) => text)).toContain('an administrator ran "certs revoke"')
  expect(await processes()).toEqual(before)
  expect(run.stdout).not.toContain('log-volatile')

  expect(await hostOutput('node1', 'journalctl -u etcd -o cat')).toContain('planted-name')
  const saved = readFileSync(file, 'utf8')
  expect(saved).toContain('"slow-request"')
  expect(saved + run.stdout + run.stderr).not.toContain('planted')
  const again = await runEtcdDeploy(['diagnose', '--json', '--from', file], { cwd: tmpdir(), timeoutMs: 60_000 })
  expect(again.code).toBe(4)
  expect(withoutAdvice(again.stdout)).toEqual(withoutAdvice(run.stdout))
})

test('diagnose works without quorum, without a host, ss or a journal on disk, and fails only without any host', async () => {
  await hostOutput('node2', 'systemctl stop etcd')
  await hostOutput('node3', 'systemctl stop etcd ssh')
  await hostOutput('node1', 'rm -f /bin/ss /usr/bin/ss')
  await makeJournalVolatile('node1')
  const run = await site.run('diagnose')
  expect(run.code, run.stdout + run.stderr).toBe(4)
  const { findings, hosts } = JSON.parse(run.stdout) as DiagnosisJson
  expect(findings).toContainEqual(expect.objectContaining({ code: 'member-down', hosts: ['node2'] }))
  expect(hosts.map(({ read }) => read)).toEqual([true, true, false])
  expect(hosts[0]?.gaps.map(({ code }) => code)).toContain('ss')
  const volatile = hosts.map(({ gaps }) => gaps.find(({ code }) => code === 'log-volatile'))
  expect(volatile.map(Boolean)).toEqual([true, false, false])
  await followAdvice(site, volatile[0])

  for (const host of ['node1', 'node2'] as const) await hostOutput(host, 'systemctl stop ssh')
  expect((await site.run('diagnose')).code).toBe(1)
})

/** The advice of the first run names its inventory. */
function withoutAdvice(json: string): unknown {
  return JSON.parse(json, (key, value: unknown) => (['next', 'suggestions'].includes(key) ? undefined : value))
}
