import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { createPki } from '#pki/open.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { keepShakingHands } from '../../instruments/handshakes.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { clientsWith, expectAccepted, expectRefused } from '../support/expect-accepted.ts'
import { footprints } from '../support/footprint.ts'
import { loseHost } from '../support/lose-host.ts'
import { eventsOf, expectDone, notesOf, summaryOf, problemText } from '../support/run-events.ts'
import { startTimes } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'
import { clientLeaf, loadClientTls } from '../support/store.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const crl = '/etc/etcd/tls/client.crl'
const clients = {
  stays: { cn: 'stays' },
  fourth: { cn: 'fourth' },
  first: { cn: 'first' },
  second: { cn: 'second' },
  third: { cn: 'third' },
}
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, tls: { clients } })
  await expectDone(site.run('up'))
})

afterAll(() => site.remove())

test('only the revoked client is rejected at its next connection, and short connections cause no restart', async () => {
  const [stays, first, started] = [
    await loadClientTls(site, 'stays', 1),
    await loadClientTls(site, 'first', 1),
    await startTimes(hosts),
  ]
  await expectAccepted(hosts, first)
  const handshakes = keepShakingHands(
    hosts.map((host) => ({ host: labHost(host).address, port: 2379 })),
    stays,
  )
  const run = await revoke('first', '--reason', 'keyCompromise')
  await expectRefused(hosts, first)
  const { succeeded, failed } = await handshakes.stop()
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(succeeded).toBeGreaterThan(20)
  expect(failed).toEqual([])
  expect(await startTimes(hosts)).toEqual(started)
  const { serial } = await clientLeaf(site, 'first', 1)
  expect(notesOf(run)).toContain(`verified: first, serial ${serial}, is rejected by node1, node2, node3`)
  expect(run.stderr).toContain(`revoked: ${serial}`)
})

test('under load all members restart, and the other clients are served', { timeout: 300_000 }, async () => {
  const recorder = await startRecorder(clientsWith(hosts, await loadClientTls(site, 'stays', 1)))
  const run = await revoke('fourth')
  const report = await recorder.stop()
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(summaryOf(run).restarted.toSorted()).toEqual(hosts)
  expectUnharmed(report, { longestGapMs: 1000 })
})

test('a second revocation reports that the certificate is already revoked, and changes nothing', async () => {
  const before = await footprints(hosts)
  const run = await revoke('first')
  expect(run.code, run.stdout).toBe(0)
  expect(run.stderr).toContain(`already revoked: ${(await clientLeaf(site, 'first', 1)).serial}`)
  expect(summaryOf(run)).toMatchObject({ changed: [], restarted: [] })
  expect(await footprints(hosts)).toEqual(before)
})

test('up and rotate-certs issue no new certificate for a revoked client, and up reports this', async () => {
  const { serial } = await clientLeaf(site, 'first', 1)
  const run = await site.run('up')
  expect(summaryOf(run)).toMatchObject({ changed: [], restarted: [] })
  expect(notesOf(run)).toMatch(/client certificate first: revoked; issue a new one with: etcd-deploy certs issue first/)
  const renewed = await site.run(['rotate-certs', '--only', 'client'])
  expect(renewed.code, renewed.stdout).toBe(0)
  expect((await clientLeaf(site, 'first', 1)).serial).toBe(serial)
})

test('with an invalid revocation list a member rejects all clients, and up replaces the list without a restart', async () => {
  const [stays, started] = [await loadClientTls(site, 'stays', 1), await startTimes(hosts)]
  await hostOutput('node2', `echo garbage >${crl}`)
  await expectRefused(['node2'], stays)
  const run = await site.run('up')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(changesOf(run)).toEqual(['node2: install CA bundles and revocation lists'])
  await expectAccepted(hosts, stays)
  await expectRefused(hosts, await loadClientTls(site, 'first', 1))
  expect(await startTimes(hosts)).toEqual(started)
})

test('with invalid revocation lists on all members nobody can connect, and up still replaces them', async () => {
  const [stays, started] = [await loadClientTls(site, 'stays', 1), await startTimes(hosts)]
  for (const host of hosts) await hostOutput(host, `: >${crl}; echo garbage >/etc/etcd/tls/peer.crl`)
  await expectRefused(hosts, stays)
  const run = await site.run('up')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(changesOf(run).toSorted()).toEqual(hosts.map((host) => `${host}: install CA bundles and revocation lists`))
  await expectAccepted(hosts, stays)
  expect(await startTimes(hosts)).toEqual(started)
  await expectHealthy('node3')
})

test('an older revocation list readmits a revoked client until the next run', async () => {
  const tls = { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 365 } as const
  const elsewhere = await createPki(join(site.folder, 'elsewhere'), 'test', tls, new Date())
  await hostOutput('node3', `base64 -d >${crl}`, Buffer.from(elsewhere.crl()).toString('base64'))
  await expectAccepted(['node3'], await loadClientTls(site, 'first', 1))
  const run = await revoke('first')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(changesOf(run)).toEqual([
    'node3: record the new revocations',
    'node3: install CA bundles and revocation lists',
    'node3: record that the old connections have ended',
  ])
  await expectRefused(hosts, await loadClientTls(site, 'first', 1))
})

test("revoking a member's certificate warns that the member stays, and up replaces it without a restart", async () => {
  const started = await startTimes(hosts)
  const asked = await revoke('node1')
  expect(asked.code, asked.stdout).toBe(3)
  expect(asked.stderr).toMatch(/To remove it from the cluster: etcd-deploy member remove node1/)
  const run = await revoke('node1', '--yes')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  const up = await site.run('up')
  expect(up.code, up.stdout).toBe(0)
  expect(summaryOf(up)).toMatchObject({ changed: ['node1'], restarted: [] })
  expect(warningsOf(await site.run('up'))).not.toMatch(/revoked/)
  await expectHealthy('node1')
  expect(await startTimes(hosts)).toEqual(started)
})

test('if a host is down, the command names it and exits with 1, and a later up installs the list there', async () => {
  const second = await loadClientTls(site, 'second', 1)
  const revive = await loseHost('node3')
  const run = await revoke('second')
  expect(run.code, run.stdout).toBe(1)
  expect(problemText(run)).toMatch(/the revocation list is not on node3/)
  expect(problemText(run)).toMatch(/etcd-deploy up/)
  await expectRefused(['node1', 'node2'], second)
  const list = await site.run('certs list')
  expect(list.code, list.stderr).toBe(0)
  expect(JSON.parse(list.stdout)).toMatchObject({
    notSeen: expect.arrayContaining([expect.objectContaining({ host: 'node3', what: 'its files' })]),
  })
  await revive()
  const healthy = (): Promise<boolean> => expectHealthy('node1').then(() => true, () => false) // prettier-ignore
  await expect.poll(healthy, { timeout: 30_000 }).toBe(true)
  await expectAccepted(['node3'], second)
  const up = await site.run('up')
  expect(up.code, up.stdout).toBe(0)
  expect(summaryOf(up)).toMatchObject({ changed: ['node3'], restarted: [] })
  await expectRefused(hosts, second)
})

test('revocation works while a CA rotation is paused', { timeout: 300_000 }, async () => {
  const third = await loadClientTls(site, 'third', 1)
  expect((await site.run(['rotate-certs', '--ca', '--no-snapshot'])).code).toBe(0)
  await expectAccepted(hosts, third)
  const started = await startTimes(hosts)
  const run = await revoke('third')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  await expectRefused(hosts, third)
  expect(await startTimes(hosts)).toEqual(started)
  const next = await site.run(['rotate-certs', '--ca', '--continue'])
  expect(next.code, next.stdout).toBe(0)
  expect(notesOf(next)).toMatch(/for stays: /)
  expect(notesOf(next)).not.toMatch(/for (first|second|third): /)
  const [cert = '', key = ''] = ['stays.crt', 'stays.key'].map((name) =>
    readFileSync(join(site.pki, 'test', 'clients', 'stays', name), 'utf8'),
  )
  const { ca } = await loadClientTls(site, 'stays', 1)
  await expectAccepted(hosts, { ca, cert, key })
  await expectRefused(hosts, { ...third, ca })
})

function revoke(...args: string[]): Promise<Run> {
  return site.run(['certs revoke', ...args])
}

function changesOf(run: Run): string[] {
  return eventsOf(run, 'change-begin').map(({ host, what }) => `${host}: ${what}`)
}

function warningsOf(run: Run): string {
  return eventsOf(run, 'warning')
    .map(({ message }) => message)
    .join('\n')
}
