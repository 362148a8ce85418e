import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { SignerOptions } from '#inventory/define.ts'
import { readCertificate, readCertificates } from '#pki/certificate.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import type { CompanyCa } from '../../unit/pki/signer/company-ca.ts'
import { readKeysOn, long, loseHosts, put, readClusterStatus } from '../recovery/lost-quorum.ts'
import { clientsWith, expectAccepted, expectRefused } from '../support/expect-accepted.ts'
import { footprints } from '../support/footprint.ts'
import { openGateway } from '../support/gateway.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { eventsOf, eventText, expectDone, problemsOf, problemText, summaryOf } from '../support/run-events.ts'
import { differing, servedSerials } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore, loadClientTls } from '../support/store.ts'
import { expectKeyAbsent, startCfssl, type CfsslService } from './cfssl-service.ts'

const two: NodeName[] = ['node1', 'node2']
const hosts: NodeName[] = [...two, 'node3']
const clients = { app: { cn: 'app', deliver: { to: ['node1'], directory: '/etc/app' } } }
let site: Site
let own: CfsslService
let shared: CfsslService

beforeAll(async () => {
  ;[own, shared] = await Promise.all([startCfssl('Etcd'), startCfssl('Company'), labReset(hosts)])
  site = await newSite({ nodes: two })
})

afterAll(async () => {
  await Promise.all([own.stop(), shared.stop()])
  site.remove()
})

test('a profile without clientAuth is named, and no host is changed', async () => {
  useSigner(shared.signer('web'))
  const before = await footprints(two)
  const run = await site.run('up')
  expect(problemsOf(run), eventText(run)).toMatchObject([{ code: 'signer-answer-unfit', exitCode: 1 }])
  expect(problemText(run)).toMatch(/add clientAuth to the signer's profile for server certificates/)
  expect(await footprints(two)).toEqual(before)
})

test('up, a delivery and member add get certificates of one day, which status does not report as expiring', async () => {
  useSigner(own.signer())
  const run = await site.run('up')
  expect(run.code, eventText(run)).toBe(0)
  expect(eventsOf(run, 'warning').map(({ code }) => code)).toContain('signer-admits-others')
  site.edit({ nodes: { ...site.inventory.nodes, node3: { address: labHost('node3').address } } })
  await expectDone(site.run(['member add', 'node3', '--yes']))
  await expectDone(site.run(['maintain', '--every', '1h']))
  expect(await readClusterStatus(site)).toMatchObject({ exitCode: 0, certificatesDue: [] })
  const delivered = readCertificate(await hostOutput('node1', 'cat /etc/app/app.crt'))
  expect(delivered.issuer).toContain('Etcd Issuing CA')
  expect(delivered.notAfter.getTime() - Date.now()).toBeLessThan(86_400_000)
  expect(await trustedBy('node3')).toEqual(['Etcd Issuing CA'])
  expect(summaryOf(await site.run('up'))).toMatchObject({ changed: [], restarted: [] })
})

test('members reject root of the CA above the issuing one', async () => {
  await expectRefused(['node1'], { ...(await loadClientTls(site, 'app')), ...(await rootOf(own.ca, 'root')) })
})

test('the cluster moves to our own CA without a failed write', long, async () => {
  await moveTo(undefined)
  expect(await trustedBy('node1')).toEqual([expect.stringMatching(/^etcd CA test/)])
})

test("with for: ['server'], a shared CA admits no stranger, and the JSON gateway works", long, async () => {
  await moveTo({ ...shared.signer('web'), for: ['server'] })
  const app = await loadClientTls(site, 'app')
  expect(await trustedBy('node1')).toEqual([expect.stringMatching(/^etcd CA test/)])
  await expectRefused(['node1'], { ...app, ...(await rootOf(shared.ca, 'issuing')) })
  // Members send the issuing CA, so the company's root is enough for a client.
  await expectAccepted(hosts, { ...app, ca: readFileSync(shared.ca.root, 'utf8') })
  const post = await openGateway(site, readFileSync(shared.ca.root, 'utf8'))
  expect(await post('kv/put', { key: btoa('gateway'), value: btoa('works') })).toBe(200)
  expect(await hostOutput('node2', 'etcdctl get gateway --print-value-only')).toBe('works\n')
})

test('a signer that fails stops the move before any host changes, and then the move succeeds', long, async () => {
  useSigner({ ...own.signer(), signWith: ['sh', '-c', 'echo permission denied >&2; exit 2'] })
  const before = await footprints(hosts)
  const failed = await site.run(['rotate-certs', '--ca', '--no-snapshot'])
  expect(problemsOf(failed), eventText(failed)).toMatchObject([
    { code: 'signer-failed', answered: 'permission denied' },
  ])
  expect(await footprints(hosts)).toEqual(before)
  const { exitCode, operation, warnings } = await readClusterStatus(site)
  expect([exitCode, operation]).toEqual([4, null])
  expect(warnings.map(({ code }) => code)).toContain('signer-differs')
  await moveTo({ ...own.signer(), for: ['server', 'peer', 'client'] })
  expect(await trustedBy('node1')).toEqual(['Etcd Issuing CA'])
  await expectDone(site.run('certs list'))
})

test('status and maintain follow the lifetime that the signer has chosen', long, async () => {
  useSigner(own.signer('aged'))
  await expectDone(site.run('rotate-certs'))
  // `status` lists the admin certificates of the hosts once for each time of expiry.
  const { certificatesDue } = await readClusterStatus(site)
  expect(certificatesDue.filter(({ use }) => use !== 'admin')).toHaveLength(6)
  expect(certificatesDue).toContainEqual(expect.objectContaining({ use: 'admin' }))
  const served = await servedSerials(hosts)
  useSigner(own.signer())
  const run = await site.run('maintain')
  expect(differing(served, await servedSerials(hosts)), eventText(run)).toHaveLength(6)
  expect((await readClusterStatus(site)).certificatesDue).toEqual([])
})

test('certs issue, certs revoke and change-ip use the signer', long, async () => {
  const issue = ['certs', 'issue', 'job', '-i', site.file, '--out', join(site.folder, 'job')]
  await expectDone(runEtcdDeploy(issue, { timeoutMs: 60_000, env: site.env }))
  const [ca = '', cert = '', key = ''] = ['ca.crt', 'job.crt', 'job.key'].map((name) =>
    readFileSync(join(site.folder, 'job', name), 'utf8'),
  )
  await expectAccepted(hosts, { ca, cert, key })
  await expectDone(site.run(['certs revoke', 'job']))
  await expectRefused(hosts, { ca, cert, key })
  await setAddresses('node3', [labHost('node3').address, otherAddress('node3')])
  await expectDone(site.run(['change-ip', 'node3', otherAddress('node3'), '--yes', '--no-snapshot']))
  site.edit({ nodes: { ...site.inventory.nodes, node3: { address: otherAddress('node3') } } })
  expect((await openSiteStore(site)).leaf('node3', 'peer')?.certificate.ipAddresses).toContain(otherAddress('node3'))
})

test('a restore and recover need no signer, even if the inventory asks for other certificates', long, async () => {
  await put('node1', 'kept')
  const snapshot = join(site.folder, 'saved.db')
  await expectDone(site.run(['snapshot save', snapshot]))
  await own.stop()
  const { tls } = site.inventory
  site.edit({ tls: { ...tls, subject: { organization: 'Renamed' }, clients: { ...clients, late: { cn: 'late' } } } })
  await expectDone(site.run(['snapshot restore', '--replace', snapshot, '--yes']))
  expect(await readKeysOn('node2')).toContain('kept')
  onTestFinished(async () => void (await show()))
  const show = await loseHosts(['node2', 'node3'])
  await untilLeaderless('node1')
  await expectDone(site.run(['recover', '--gone', 'node2,node3', '--yes']))
  expect(await readKeysOn('node1')).toContain('kept')
  for (const { ca } of [own, shared]) await expectKeyAbsent(ca, site.folder)
})

function useSigner(signer: SignerOptions | undefined): void {
  site.edit({ tls: { clients, ...(signer && { signer }) } })
}

/** Runs a CA rotation under a writer, which gets its new files at each pause. */
async function moveTo(signer: SignerOptions | undefined): Promise<void> {
  const recorder = await startRecorder(clientsWith(hosts, await loadClientTls(site, 'app')))
  onTestFinished(() => recorder.abandon())
  useSigner(signer)
  for (const more of ['--no-snapshot', '--continue', '--continue']) {
    await expectDone(site.run(['rotate-certs', '--ca', more]))
    recorder.use(clientsWith(hosts, await loadClientTls(site, 'app')))
  }
  expectUnharmed(await recorder.stop())
  const status = await readClusterStatus(site)
  expect(status.exitCode, JSON.stringify([status.drift, status.warnings, status.operation])).toBe(0)
}

/** The common names of the CAs whose certificates a member admits at either port. */
async function trustedBy(host: NodeName): Promise<(string | undefined)[]> {
  const bundles = await hostOutput(host, 'cat /etc/etcd/tls/client-ca.crt /etc/etcd/tls/peer-ca.crt')
  return [...new Set(readCertificates(bundles).map(({ name }) => name.cn))]
}

/** A client certificate with the common name root, as someone else in the company could get it. */
async function rootOf({ folder }: CompanyCa, by: 'root' | 'issuing'): Promise<{ cert: string; key: string }> {
  const key = join(folder, 'stranger.key')
  const made = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key, '-subj', '/CN=root']
  const ca = ['-CA', join(folder, `${by}.pem`), '-CAkey', join(folder, `${by}.key`)]
  const cert = await mustRun('openssl', ['req', '-x509', ...made, ...ca, '-addext', 'basicConstraints=CA:FALSE'])
  return { cert, key: readFileSync(key, 'utf8') }
}
