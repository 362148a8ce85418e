import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, expect, test } from 'vitest'

import { ClusterPki } from '#desired/cluster-pki.ts'
import { admittingPeers, peerPortOf } from '#desired/peer-port.ts'
import { checkPeerIsolation } from '#features/certificates/peers/isolate.ts'
import { peerPortSection } from '#features/certificates/peers/status.ts'
import type { Cluster } from '#inventory/model.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { createAdoptedPki, createPki, openPki } from '#pki/open.ts'
import type { PkiStore } from '#pki/store.ts'
import { peerPortProblems } from '#preflight/certificates/peer-port.ts'
import { openState } from '#state/state.ts'
import { cluster, host } from '../observe/samples.ts'
import { leafRequest, notBefore, sampleCa } from '../pki/samples.ts'

const folder = mkdtempSync(join(tmpdir(), 'peer-port-'))
afterAll(() => rmSync(folder, { recursive: true }))

const plain = cluster({ tls: { mode: 'mutual' } })
const withAuth: Cluster = { ...plain, auth: { roles: {}, users: {} } }
const newDir = (): string => join(mkdtempSync(join(folder, 'case-')), 'pki')
const newStore = (): Promise<PkiStore> => createPki(newDir(), plain.name, plain.tls, notBefore)
const withSettings = (settings: Record<string, string>, count = Infinity): Cluster => ({
  ...withAuth,
  nodes: plain.nodes.map((node, index) => (index < count ? { ...node, settings } : node)),
})

test.each([
  ['a new cluster with auth', withAuth, 'bootstrap', true, 'required'],
  ['a new cluster without auth', plain, 'bootstrap', true, undefined],
  ['a running cluster that gets auth', withAuth, 'formed', true, undefined],
  ['a restore', withAuth, 'bootstrap', false, undefined],
  ['a new cluster with its own name', withSettings({ 'peer-cert-allowed-cn': 'x' }), 'bootstrap', true, undefined],
] as const)('the reserved name of %s', async (_, of, kind, isFirstUp, expected) => {
  const pki = new ClusterPki({ cluster: of, emit: () => {}, state: openState(of), isFirstUp })
  expect(pki.peerName(await newStore(), { kind })).toBe(expected)
})

test('members require the name only after all have it, and the warning ends then', async () => {
  const store = await newStore()
  const seen = () => [
    plain.nodes.map((node) => admittingPeers(node, plain, store.peerName).settings['peer-cert-allowed-cn'])[0],
    peerPortProblems(withAuth, store).map(({ error }) => error.code),
  ]
  await store.setPeerName('issued')
  expect(seen()).toEqual([undefined, ['peer-port-open']])
  expect(peerPortProblems(plain, store)).toEqual([])
  await store.setPeerName('required')
  expect(seen()).toEqual([`etcd-deploy-peer-${plain.name}`, []])
})

test('no client gets the reserved name', async () => {
  const request = { ...leafRequest({ kind: 'client', cn: `etcd-deploy-peer-${plain.name}` }), name: 'app' }
  await expect((await newStore()).issue([request])).rejects.toMatchObject({ exitCode: 2 })
})

test.each([
  [{ 'peer-cert-allowed-cn': 'member' }, Infinity, { admits: 'members' }],
  [{ 'peer-cert-allowed-cn': 'member,app' }, Infinity, { clients: ['app'] }],
  [{ 'peer-cert-allowed-hostname': 'localhost' }, Infinity, { clients: ['app'] }],
  [{ 'peer-cert-allowed-cn': 'member' }, 2, { unlimited: ['node3'] }],
])('judges the setting %j on %d nodes', async (settings, count, expected) => {
  const store = await newStore()
  await store.issue([{ ...leafRequest({ kind: 'client', cn: 'app' }), name: 'app' }])
  expect(peerPortOf(withSettings(settings, count), store)).toMatchObject(expected)
})

async function adopted({ hasPeerKey }: { hasPeerKey: boolean }): Promise<PkiStore> {
  const [main, peers] = await Promise.all(['clients', 'peers'].map((name) => sampleCa(1, { cluster: name })))
  if (main === undefined || peers === undefined) throw new Error('no CA')
  const cas = [main, { ...peers, kinds: ['peer' as const], key: hasPeerKey ? peers.key : undefined }]
  const dir = newDir()
  await createAdoptedPki(dir, 'prod', plain.tls, {
    cas,
    leaves: [],
    formed: { clusterId: 'a', token: '', formedAt: '' },
  })
  return (await openPki(dir, 'prod')) as PkiStore
}

async function issuers(store: PkiStore): Promise<string[]> {
  const kinds = ['server', 'peer', 'client'] as const
  await store.issue(kinds.map((kind) => ({ ...leafRequest({ kind }), name: 'a' })))
  return kinds.map((kind) => store.leaf('a', kind)?.certificate.issuer.replace('CN=etcd ', '') ?? '')
}

test.each(['new', 'imported'] as const)('a cluster keeps a CA for peers through a rotation: %s', async (from) => {
  const store = await adopted({ hasPeerKey: true })
  expect(await issuers(store)).toEqual(['CA clients 1', 'CA peers 1', 'CA clients 1'])
  if (from === 'imported') await store.importCa(await sampleCa(2))
  await store.issueFrom(await store.beginCa({ from, key: 'ecdsa-p256', subject: {}, years: 1, notBefore }))
  expect(await issuers(store)).toEqual(['CA prod 2', 'peer CA prod 2', 'CA prod 2'])
  expect(peerPortOf(plain, store)).toEqual({ admits: 'members' })
})

test('if the key of the CA for peers is lost, clients get certificates, and a rotation has begun', async () => {
  const store = await adopted({ hasPeerKey: false })
  expect([store.canSign('client'), store.canSign('peer'), store.next]).toEqual([true, false, 2])
  expect(store.trust().peer.map(({ subject }) => subject)).toEqual(['CN=etcd CA peers 1', 'CN=etcd peer CA prod 2'])
})

test('status warns of a member that has not restarted since pki/ requires the name', async () => {
  const store = await newStore()
  await store.setPeerName('required')
  const on = host(plain, 'node1')
  const codesWith = (more: Record<string, string>) => {
    const process = on.process && { ...on.process, environment: { ...on.process.environment, ...more } }
    const observed = { hosts: new Map([['node1', { ...on, process }]]) }
    const facts = { cluster: plain, observed, wire: new Map(), clusterId: undefined, now: new Date() }
    return peerPortSection.evaluate(facts, store).warnings?.map(({ code }) => code)
  }
  expect([codesWith({}), codesWith({ ETCD_PEER_CERT_ALLOWED_CN: 'x' })]).toEqual([['peer-port-open'], undefined])
})

test('during tls enable, status does not suggest tls isolate-peers, which would be refused', async () => {
  const store = await newStore()
  await store.setPeerName('required')
  const observed = { hosts: new Map([['node1', host(plain, 'node1')]]) }
  const operation = { name: 'tls enable', args: {}, finish: '', since: '', controller: '', told: [] }
  const facts = { cluster: plain, observed, operation, wire: new Map(), clusterId: undefined, now: new Date() }
  expect(peerPortSection.evaluate(facts, store).warnings).toMatchObject([
    { next: [expect.stringContaining('finish tls enable')] },
  ])
})

test('only an adopted cluster is warned that it loses the way back', async () => {
  const ca = await sampleCa()
  const leaves = [{ ...(await makeLeaf(ca, leafRequest())), name: 'node1', kind: 'peer' as const }]
  const formed = { clusterId: 'a', token: '', formedAt: '' }
  const store = await createAdoptedPki(newDir(), 'prod', plain.tls, { cas: [ca], leaves, formed })
  expect(checkPeerIsolation(plain, store)).toMatchObject([{ warning: true }])
  expect(checkPeerIsolation(plain, await newStore())).toEqual([])
})
