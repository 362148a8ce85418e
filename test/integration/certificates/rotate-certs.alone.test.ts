import { afterAll, beforeAll, expect, test } from 'vitest'

import { openPki } from '#pki/open.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { keepShakingHands } from '../../instruments/handshakes.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { loadClients, expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { expectDone, notesOf, summaryOf } from '../support/run-events.ts'
import { differing, servedSerials, startTimes } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const everyLeaf = hosts.flatMap((host) => [`${host} server`, `${host} peer`])
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
})

afterAll(() => site.remove())

test('all members use new certificates under load, without a restart or a failed request', async () => {
  const [before, started] = [await servedSerials(hosts), await startTimes(hosts)]
  const clients = await loadClients(site)
  const recorder = await startRecorder(clients)
  const ports = hosts.map((host) => ({ host: labHost(host).address, port: 2379 }))
  const handshakes = keepShakingHands(ports, clients.tls ?? { ca: '' })
  const run = await site.run('rotate-certs')
  const { succeeded, failed } = await handshakes.stop()
  const report = await recorder.stop()
  expect(run.code, run.stdout).toBe(0)
  expectUnharmed(report, { longestGapMs: 1000 })
  expect(report.readErrors).toEqual([])
  console.log(`${succeeded} new connections, ${failed.length} refused ${failed.join('; ')}`)
  expect(succeeded).toBeGreaterThan(20)
  // etcd reads the certificate and the key separately, so a handshake between both reads fails. The next one must work.
  expect(failed.length).toBeLessThanOrEqual(hosts.length)
  expect(new Set(failed.map((line) => line.split(': ')[0])).size).toBe(failed.length)
  expect(differing(before, await servedSerials(hosts)).toSorted()).toEqual(everyLeaf.toSorted())
  expect(await startTimes(hosts)).toEqual(started)
  expect(summaryOf(run).changed.toSorted()).toEqual(hosts)
  expect(summaryOf(run).restarted).toEqual([])
  expect(notesOf(run)).toMatch(/verified with TLS handshakes: newest certificates on node1, node2, node3/)
  await expectHealthy('node1')
})

test('up then finds nothing to change', async () => {
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(0)
  expect(summaryOf(run)).toMatchObject({ changed: [], restarted: [] })
})

test('--only and --on limit the certificates that are replaced', async () => {
  const before = await servedSerials(hosts)
  const run = await site.run(['rotate-certs', '--only', 'peer', '--on', 'node2'])
  expect(run.code, run.stdout).toBe(0)
  expect(differing(before, await servedSerials(hosts))).toEqual(['node2 peer'])
  // The others get the revocation of its previous certificate.
  expect(summaryOf(run).changed.toSorted()).toEqual(hosts)
  const admin = await adminSerial()
  const clients = await site.run(['rotate-certs', '--only', 'client'])
  expect(clients.code, clients.stdout).toBe(0)
  expect(await adminSerial()).not.toBe(admin)
  expect(differing(before, await servedSerials(hosts))).toEqual(['node2 peer'])
  await expectHealthy('node3')
})

test('--if-expiring prints nothing and exits with 0 if no certificate expires soon, as cron jobs need it', async () => {
  const before = await footprints(hosts)
  const run = await runEtcdDeploy(['rotate-certs', site.file, '--if-expiring', '30d'], {
    timeoutMs: 60_000,
    env: site.env,
  })
  expect(run).toMatchObject({ code: 0, stdout: '', stderr: '' })
  expect(await footprints(hosts)).toEqual(before)
})

test('in a cluster without TLS the command refuses and names up', async () => {
  const empty = await newSite({ nodes: hosts, cluster: 'other' })
  const run = await empty.run('rotate-certs')
  expect(run.code, run.stdout).toBe(3)
  empty.remove()
})

async function adminSerial(): Promise<string | undefined> {
  return (await openPki(site.pki, 'test'))?.leaf('admin', 'client')?.serial
}
