import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { readCertificates } from '#pki/certificate.ts'
import { coded } from '../../facts.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy, leadership } from '../support/cluster.ts'
import { clientsWith, clientUrl, expectAccepted, expectRefused } from '../support/expect-accepted.ts'
import { footprints } from '../support/footprint.ts'
import {
  eventsOf,
  expectDone,
  expectProblem,
  notesOf,
  problemText,
  problemsOf,
  stoppedMembers,
  summaryOf,
} from '../support/run-events.ts'
import { differing, servedSerials, startTimes } from '../support/served-certificates.ts'
import { newSite, nextJob, type Site } from '../support/site.ts'
import { clientFile, openSiteStore, loadClientTls } from '../support/store.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const begin = ['rotate-certs', '--ca']
const recordOnHost = '/var/lib/etcd-deploy/etcd/operation.json'
let site: Site
let recordAtPause: string

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, tls: { clients: { app: { cn: 'app' } } } })
  await expectDone(site.run('up'))
})

afterAll(() => site.remove())

test('--abort at the first pause restores the old CA without downtime', async () => {
  const recorder = await startRecorder(clientsWith(hosts, await loadClientTls(site, 'app')))
  expect((await site.run(begin)).code).toBe(0)
  const back = await site.run([...begin, '--abort'])
  const report = await recorder.stop()
  expect(back.code, back.stdout).toBe(0)
  expectUnharmed(report, { longestGapMs: 2000 })
  expect(await openSiteStore(site)).toMatchObject({ trusted: [1], generation: 1 })
  await expectNothingUnfinished(site)
})

test('--abort at the second pause restores the old CA after another pause for clients of the new CA', async () => {
  const old = await loadClientTls(site, 'app')
  const recorder = await startRecorder(clientsWith(hosts, old))
  expect((await site.run(begin)).code).toBe(0)
  recorder.use(clientsWith(hosts, { ...old, ca: clientFile(site, 'ca.crt') }))
  expect((await site.run([...begin, '--continue'])).code).toBe(0)
  recorder.use(clientsWith(hosts, clientFileTls(site)))
  const back = await site.run([...begin, '--abort'])
  expect(back.code, back.stdout).toBe(0)
  expect(eventsOf(back, 'pause')).toHaveLength(1)
  expect(stoppedMembers(back)).toEqual([])
  recorder.use(clientsWith(hosts, clientFileTls(site)))
  site = await nextJob(site)
  const end = await site.run([...begin, '--abort', '--continue'])
  const report = await recorder.stop()
  expect(end.code, end.stdout).toBe(0)
  expectUnharmed(report, { longestGapMs: 2000 })
  expect(await openSiteStore(site)).toMatchObject({ trusted: [1], generation: 1 })
  await expectNothingUnfinished(site)
  // Clients that never got the new CA can connect again.
  await expectAccepted(hosts, old)
})

test(
  'the rotation has three stages and two pauses, each in a new job of CI, and clients lose nothing under load',
  { timeout: 300_000 },
  async () => {
    const old = await loadClientTls(site, 'app')
    const { leader, term } = await leadership('node1')
    const recorder = await startRecorder(clientsWith(hosts, old))

    site = await nextJob(site)
    const first = await site.run(begin)
    expect(first.code, first.stdout).toBe(0)
    expect(stoppedMembers(first).toSorted()).toEqual(hosts)
    expect(stoppedMembers(first).at(-1)).toBe(leader)
    expect((await leadership('node1')).term).toBeLessThanOrEqual(term + 1)
    const store = await openSiteStore(site)
    expect(store.trusted).toHaveLength(2)
    await expectAccepted(hosts, old)
    expect(readCertificates(clientFile(site, 'ca.crt'))).toHaveLength(2)
    expect(notesOf(first)).toContain(join(store.folder, 'clients', 'ca.crt'))
    expectSnapshotKept(site)

    await expectOthersRefused(site)
    const [started, served] = [await startTimes(hosts), await servedSerials(hosts)]
    const asked = await site.run(begin)
    expect(asked.code, asked.stdout).toBe(0)
    expect(eventsOf(asked, 'pause')).toHaveLength(1)
    expect(notesOf(asked)).toMatch(/rotate-certs --ca --continue/)
    expect((await openSiteStore(site)).authorities).toEqual(store.authorities)
    expect(summaryOf(asked)).toMatchObject({ changed: [], restarted: [] })

    const bundled = { ...old, ca: clientFile(site, 'ca.crt') }
    recorder.use(clientsWith(hosts, bundled))
    site = await nextJob(site)
    const second = await site.run([...begin, '--continue'])
    expect(second.code, second.stdout).toBe(0)
    expect(eventsOf(second, 'pause')).toHaveLength(1)
    expect(await startTimes(hosts)).toEqual(started)
    expect(differing(served, await servedSerials(hosts))).toHaveLength(2 * hosts.length)
    await expectRefused(hosts, old, /self.signed|unable to (get|verify)|issuer/i)
    await expectAccepted(hosts, bundled)
    await expectAccepted(hosts, clientFileTls(site))
    await expectEtcdctlTakes(clientFileTls(site))

    recorder.use(clientsWith(hosts, clientFileTls(site)))
    const older = await newSite({ nodes: hosts, from: site, tls: { clients: { app: { cn: 'app' } } } })
    onTestFinished(() => older.remove())
    site = await nextJob(site)
    recordAtPause = await hostOutput('node1', `cat ${recordOnHost}`)
    const now = await leadership('node1')
    const third = await site.run([...begin, '--continue'])
    const report = await recorder.stop()
    expect(third.code, third.stdout).toBe(0)
    expect(eventsOf(third, 'pause')).toEqual([])
    expect(stoppedMembers(third).toSorted()).toEqual(hosts)
    expect(stoppedMembers(third).at(-1)).toBe(now.leader)
    expectUnharmed(report, { longestGapMs: 2000 })
    await expectRefused(hosts, old, /./)
    await expectRefused(hosts, bundled)
    await expectAccepted(hosts, await loadClientTls(site, 'app'))
    // Clients that get this file from now on must not trust the previous CA.
    expect(clientFile(site, 'ca.crt').match(/BEGIN CERTIFICATE/g)).toHaveLength(1)
    expect(notesOf(third)).toContain('trust both CAs until you give them')
    await expectNothingUnfinished(site)

    const overdue = await site.run([...begin, '--continue'])
    expect(overdue.code, overdue.stdout).toBe(0)
    expect(notesOf(overdue)).toMatch(/no CA rotation is unfinished: members trust only "/)
    expect(summaryOf(overdue)).toMatchObject({ changed: [], restarted: [] })

    const late = await older.run([...begin, '--continue'])
    expect(late.code, late.stdout).toBe(3)
    expectProblem(late, coded('pki-outdated'))
  },
)

test('a repetition of a completed rotation creates no second CA', async () => {
  const before = await openSiteStore(site)
  const run = await site.run(begin)
  expect(run.code, run.stdout).toBe(0)
  expect(notesOf(run)).toMatch(/younger than an hour/)
  expect((await openSiteStore(site)).authorities).toEqual(before.authorities)
})

test('a record that only a host has, and that no local file confirms, is refused', async () => {
  site = await nextJob(site)
  const { generation, revision } = await openSiteStore(site)
  const ended = JSON.parse(recordAtPause) as object
  for (const record of [ended, { ...ended, args: { from: generation, direction: 'forward' } }]) {
    await hostOutput('node1', `cat >${recordOnHost}`, JSON.stringify(record))
    const before = await footprints(hosts)
    const run = await site.run([...begin, '--continue', '--yes'])
    expect([run.code, problemsOf(run)], run.stdout).toMatchObject([3, [{ code: 'operation-claimed' }]])
    expect(await footprints(hosts)).toEqual(before)
  }
  expect((await openSiteStore(site)).revision).toBe(revision)
  expect(existsSync(join(site.folder, '.etcd-deploy', 'test.operation.json'))).toBe(false)
  await hostOutput('node1', `rm ${recordOnHost}`)
})

async function expectOthersRefused(where: Site): Promise<void> {
  const before = await footprints(hosts)
  for (const command of ['up', 'rotate-certs']) {
    const refused = await where.run(command)
    expect(refused.code, refused.stdout).toBe(3)
    expect(problemText(refused)).toMatch(/finish it: etcd-deploy rotate-certs --ca --continue/)
  }
  expect(await footprints(hosts)).toEqual(before)
  expect((await where.run('status')).stdout).toMatch(/rotate-certs --ca/)
}

async function expectNothingUnfinished(where: Site): Promise<void> {
  const run = await where.run('up')
  expect(run.code, run.stdout).toBe(0)
  expect(summaryOf(run)).toMatchObject({ changed: [], restarted: [] })
  await expectHealthy('node2')
}

/** etcd's check for a complete snapshot: a SHA-256 of 32 bytes follows pages of 512 bytes. */
function expectSnapshotKept({ folder }: Site): void {
  const kept = join(folder, '.etcd-deploy', 'snapshots')
  const files = readdirSync(kept).filter((name) => name.endsWith('.db'))
  expect(files.length).toBeGreaterThan(0)
  for (const name of files) expect(statSync(join(kept, name)).size % 512).toBe(32)
}

async function expectEtcdctlTakes({ ca, cert = '', key = '' }: Tls): Promise<void> {
  const put = (path: string, text: string): Promise<string> => hostOutput('node1', `cat >${path}`, text)
  await put('/tmp/ca.crt', ca)
  await put('/tmp/app.crt', cert)
  await put('/tmp/app.key', key)
  const endpoints = hosts.map(clientUrl).join(',')
  const files = '--cacert=/tmp/ca.crt --cert=/tmp/app.crt --key=/tmp/app.key'
  expect(await hostOutput('node1', `/opt/etcd/bin/etcdctl --endpoints=${endpoints} ${files} put app was-here`)).toBe(
    'OK\n',
  )
}

function clientFileTls(where: Site): Required<Tls> {
  const [ca, cert, key] = ['ca.crt', 'app.crt', 'app.key'].map((name) => clientFile(where, join('app', name)))
  return { ca: ca ?? '', cert: cert ?? '', key: key ?? '' }
}
