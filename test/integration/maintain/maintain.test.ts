import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { MaintainJson } from '#features/maintain/command.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { exportClient } from '../support/export-client.ts'
import { footprints } from '../support/footprint.ts'
import { holdLock } from '../support/hold-lock.ts'
import { eventText, notesOf, problemsOf, stoppedMembers } from '../support/run-events.ts'
import { differing, servedSerials } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'
import { clientLeaf, openSiteStore } from '../support/store.ts'
import { ageCertificates } from './age-certificates.ts'
import { databaseSizes, fragment, smallQuota, untilFree } from './fragment.ts'

// The tests depend on each other. timer.release.test.ts has the timer, and a writer.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const app = { cn: 'app', deliver: { to: ['node2'], directory: '/etc/app/tls' } }
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, settings: smallQuota, tls: { clients: { app, byHand: { cn: 'by-hand' } } } })
})
afterAll(() => site.remove())

test('the first up names the expiry, and maintain is silent while nothing is due', async () => {
  const up = await site.run('up')
  expect(notesOf(up), eventText(up)).toMatch(/expire on \d{4}-\d\d-\d\d$/)
  expect(await plainly('maintain', '--every', '6h')).toMatchObject({ code: 0, stdout: '', stderr: '' })
  expect((await plainly('status')).stdout).toMatch(/last maintain \d+ seconds? ago on \S+: done · every 6h/)
})

test('a dry run shows what is due, and a real one gives way to another run', async () => {
  await ageCertificates(site)
  await fragment()
  await untilFree()
  const before = await footprints(hosts)
  const { due } = outputOf(await site.run('maintain --dry-run'))
  expect(due.renew).toEqual(expect.arrayContaining(['node3 (peer)', 'admin (client)', 'app (client)']))
  expect(due.defragment.toSorted()).toEqual(hosts)
  expect(await footprints(hosts)).toEqual(before)

  await holdLock('node2', 'ana@laptop', onTestFinished)
  expect(problemsOf(await site.run('maintain'))).toMatchObject([{ code: 'cluster-locked', exitCode: 3 }])
})

test('it renews, delivers and defragments, but applies nothing of an edited inventory', async () => {
  const applied = site.inventory
  const { node3: _, ...nodes } = applied.nodes
  const moved = { ...app, deliver: { to: ['node1'], directory: '/etc/app/tls' } }
  site.edit({
    version: labRelease['3.7'],
    nodes,
    tls: { sans: ['new.example'], clients: { app: moved, other: { cn: 'other' } } },
  })
  const revision = /"revision":(\d+)/.exec(await hostOutput('node1', 'etcdctl put kept old -w json'))?.[1]
  await hostOutput('node1', 'etcdctl put kept new')
  const before = await servedSerials(hosts)

  const run = await site.run('maintain')
  expect(run.code, eventText(run)).toBe(4)
  expect(outputOf(run).findings.map(({ code, message }) => code ?? message)).toEqual([
    expect.stringContaining('the client certificate of byHand expires'),
    'inventory-not-applied',
  ])
  expect(differing(before, await servedSerials(hosts))).toHaveLength(2 * hosts.length)
  const store = await openSiteStore(site)
  expect(store.leaf('node1', 'server')?.certificate.dnsNames).not.toContain('new.example')
  expect(store.leaf('other', 'client')).toBeUndefined()
  expect(await hostOutput('node2', 'cat /etc/app/tls/app.crt')).toContain(
    (await clientLeaf(site, 'app')).certificate.pem,
  )
  await hostOutput('node1', 'test ! -e /etc/app')
  expect(stoppedMembers(run).toSorted()).toEqual(hosts)
  for (const { dbSize } of await databaseSizes()) expect(dbSize).toBeLessThan(3e6)
  expect(await hostOutput('node1', `etcdctl get kept --rev ${revision} --print-value-only`)).toBe('old\n')
  site.edit(applied)
  await exportClient(site, 'byHand')
})

test('status warns of a schedule that has stopped or is too slow, until it is uninstalled', async () => {
  const age = `sed -i -E 's/"time":"..../"time":"2020/g; s/"everySeconds":21600/"everySeconds":86400000/' /var/lib/etcd-deploy/etcd/maintain.json`
  await Promise.all(hosts.map((host) => hostOutput(host, age)))
  const warned = await status()
  expect(warned.exitCode).toBe(4)
  expect(warned.warnings.map(({ code }) => code)).toEqual(
    expect.arrayContaining(['maintain-stopped', 'maintain-too-slow']),
  )
  expect((await site.run('maintain --uninstall')).code).toBe(0)
  const after = await status()
  expect([after.exitCode, after.maintenance]).toEqual([0, undefined])
})

function plainly(...args: string[]): Promise<Run> {
  return runEtcdDeploy([...args, site.file], { timeoutMs: 60_000, env: site.env })
}

async function status(): Promise<ClusterStatus> {
  return JSON.parse((await site.run('status')).stdout) as ClusterStatus
}

function outputOf(run: Run): MaintainJson {
  const line = run.stdout.split('\n').find((each) => each.includes('"type":"maintain"'))
  if (line === undefined) throw new Error(eventText(run))
  return JSON.parse(line) as MaintainJson
}
