import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { companyCa } from '../../unit/pki/signer/company-ca.ts'
import { follow } from '../docs/follow.ts'
import { readerAt } from '../docs/reader.ts'
import { readClusterStatus } from '../recovery/lost-quorum.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { eventText, expectDone, problemsOf, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import { expectKeyAbsent } from './cfssl-service.ts'
import { pageCa as first, signer } from './page.ts'
import { signByHand } from './sign-by-hand.ts'

const hosts: NodeName[] = ['node1', 'node2']
const next = companyCa('Next')
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: ['node1'], tls: { signer: { ca: first.chain, names: 'needed' } } })
})

afterAll(() => site.remove())

test('the commands of docs/signer.md form a cluster whose certificates have only the needed names', async () => {
  const reader = readerAt(site)
  reader.moveIn()
  for (const [page, followed] of Object.entries(signer(site))) await follow(page, reader, followed)
  await expectHealthy('node1')
  const { certificate } = (await openSiteStore(site)).leaf('node1', 'server') ?? {}
  expect(certificate).toMatchObject({ dnsNames: [], ipAddresses: [labHost('node1').address] })
  expect((await readClusterStatus(site)).warnings).toContainEqual(
    expect.objectContaining({ code: 'maintain-not-scheduled' }),
  )
  await expectDone(site.run(['maintain', '--every', '1d']))
  expect(await readClusterStatus(site)).toMatchObject({ exitCode: 0 })
})

test('member add pauses before its first change, and status shows what is outstanding', async () => {
  site.edit({ nodes: { ...site.inventory.nodes, node2: { address: labHost('node2').address } } })
  const add = ['member add', 'node2', '--yes']
  await expectPaused(add, 'node2 (server), node2 (peer), admin@node2 (client)')
  expect(await readClusterStatus(site)).toMatchObject({
    operation: null,
    certificateRequests: [
      ...['server', 'peer'].map((use) => ({ name: 'node2', use, state: 'outstanding' })),
      { name: 'admin@node2', use: 'client', state: 'outstanding' },
    ],
  })
  await answer(first, ['test-admin@node2-client.csr', 'test-node2-peer.csr', 'test-node2-server.csr'])
  await expectDone(site.run(add))
  await expectHealthy('node2')
})

test('change-ip needs one round of requests, and pauses before it edits the inventory', async () => {
  await setAddresses('node2', [labHost('node2').address, otherAddress('node2')])
  const move = ['change-ip', 'node2', otherAddress('node2'), '--yes', '--allow-downtime', '--no-snapshot']
  await expectPaused(move, 'node2 (server), node2 (peer)')
  await answer(first, ['test-node2-peer.csr', 'test-node2-server.csr'])
  await expectDone(site.run(move))
  site.edit({ nodes: { ...site.inventory.nodes, node2: { address: otherAddress('node2') } } })
})

test('a new subject stops no command, and up installs its answers without a restart', async () => {
  site.edit({ tls: { ...site.inventory.tls, subject: { organization: 'Renamed' } } })
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(0)
  expect(eventText(up)).toMatch(/these certificates work, but differ from the inventory: node1 \(server\)/)
  const members = hosts.flatMap((host) => [`test-${host}-peer.csr`, `test-${host}-server.csr`])
  const admins = ['test-admin-client.csr', ...hosts.map((host) => `test-admin@${host}-client.csr`)]
  await answer(first, [...admins, ...members])
  const { changed, restarted } = summaryOf(await site.run('up'))
  expect([changed.toSorted(), restarted]).toEqual([hosts, []])
})

test('rotate-certs pauses, but the nightly job makes no request before it is due', async () => {
  const renew = ['rotate-certs', '--only', 'server']
  await expectPaused(renew, 'node1 (server), node2 (server)')
  await answer(first, ['test-node1-server.csr', 'test-node2-server.csr'])
  await expectDone(site.run(renew))
  await expectDone(site.run(['rotate-certs', '--if-expiring', '400d', '--only', 'server']))
  const status = await readClusterStatus(site)
  expect([status.exitCode, status.certificateRequests]).toEqual([0, undefined])
})

test('a move to another CA gets all its certificates before it begins', { timeout: 300_000 }, async () => {
  site.edit({ tls: { signer: { ca: next.issuing, for: ['server'] } } })
  const move = ['rotate-certs', '--ca', '--no-pause', '--no-snapshot', '--allow-downtime', '--yes']
  await expectPaused(move, 'node1 (server), node2 (server)')
  await answer(next, ['test-node1-server.csr', 'test-node2-server.csr'])
  await expectDone(site.run(move))
  expect((await openSiteStore(site)).leaf('node2', 'server')?.certificate.issuer).toContain('Next Issuing CA')
  const status = await readClusterStatus(site)
  expect(status.exitCode, JSON.stringify([status.drift, status.warnings])).toBe(0)
  for (const ca of [first, next]) await expectKeyAbsent(ca, site.folder)
})

async function expectPaused(command: string[], requests: string): Promise<void> {
  const now = async (): Promise<string[]> => [...(await footprints(hosts)), readFileSync(site.file, 'utf8')]
  const before = await now()
  const run = await site.run(command)
  expect(problemsOf(run), eventText(run)).toMatchObject([
    {
      code: 'certificates-requested',
      exitCode: 3,
      message: `paused until the CA has signed these requests: ${requests}`,
    },
  ])
  expect(await now()).toEqual(before)
}

async function answer(ca: typeof first, expected: string[]): Promise<void> {
  await expectDone(site.run(['certs request', '--out', join(site.folder, 'requests')]))
  expect(readdirSync(join(site.folder, 'requests'))).toEqual(expected)
  signByHand(ca, site.folder)
  const accept = ['certs', 'accept', join(site.folder, 'answers'), '-i', site.file]
  await expectDone(runEtcdDeploy(accept, { timeoutMs: 60_000, env: site.env }))
}
