import { join } from 'node:path'

import { expect, onTestFinished, test, vi } from 'vitest'

import { ClusterPki } from '#desired/cluster-pki.ts'
import type { ClusterPkiOptions } from '#desired/due-certificates.ts'
import { admittedAsClients, gatewayVariables } from '#desired/signed-certificates.ts'
import { inLastThird } from '#features/certificates/rotate/expiring.ts'
import { requestExpiring } from '#features/certificates/signer/due-requests.ts'
import { signPeerNames } from '#features/certificates/signer/peer-names.ts'
import type { Cluster, Signer } from '#inventory/model.ts'
import { readCertificate } from '#pki/certificate.ts'
import { createAdoptedPki } from '#pki/open.ts'
import { reservedPeerName } from '#pki/peer-name.ts'
import { loadRequest } from '#pki/signer/pending.ts'
import { signerProblems } from '#preflight/certificates/signer.ts'
import { openState } from '#state/state.ts'
import { cluster, host } from '../../unit/observe/samples.ts'
import { temporaryFile, temporaryFolder } from '../../unit/pki/openssl.ts'
import { sampleCa } from '../../unit/pki/samples.ts'
import { companyCa } from '../../unit/pki/signer/company-ca.ts'
import { ownCa, signedStore, signerOf } from '../../unit/pki/signer/signed-store.ts'

const ca = companyCa()
const sample = cluster({ tls: { mode: 'mutual', leafDays: 365 } })
const one = { ...sample, nodes: sample.nodes.slice(0, 1) }
const observed = { hosts: new Map([['node1', host(one, 'node1')] as const]) }
const formed = { kind: 'formed', token: 't', clusterId: 'cc' } as const

function withSigner(signer: Signer | undefined, dir = join(temporaryFolder(), 'pki')): Cluster {
  return { ...one, pki: { dir, ...(signer && { signer }) } }
}

function pkiOf(of: Cluster, options: Partial<ClusterPkiOptions> = {}): ClusterPki {
  return new ClusterPki({ cluster: of, state: openState(of), emit: () => {}, ...options })
}

async function dueIn(of: Cluster, options?: Partial<ClusterPkiOptions>): Promise<string[]> {
  const pki = pkiOf(of, options)
  const store = await pki.open()
  return store === undefined ? [] : pki.certificates.due(store, observed).map(({ name, kind }) => `${name} ${kind}`)
}

test('what a signer adds to a certificate makes none due, and a recovery asks only for what members lack', async () => {
  const renaming = '[ {use} = client ] && cn=root || cn=other; "$@" -subj "/O=Added/CN=$cn"'
  const signer = signerOf({ ca: ca.chain, signWith: ['sh', '-c', renaming, '-', ...ca.signWith()] })
  const of = withSigner(signer)
  await pkiOf(of).write(undefined, observed, formed)
  expect(await dueIn(of)).toEqual([])
  const edited = { ...of, tls: { ...of.tls, subject: { organization: 'New' }, clients: { app: { cn: 'app' } } } }
  expect(await dueIn(edited)).toContain('app client')
  expect(await dueIn(edited, { isRecovery: true })).toEqual([])
  const named = { ...edited, tls: { ...edited.tls, sans: ['etcd.example.com'] } }
  expect(await dueIn(named, { isRecovery: true })).toEqual(['node1 server'])
})

test('up accepts that a signer gives less than it is asked, and renews in the last third', async () => {
  const signed = withSigner(signerOf({ ca: ca.chain, signWith: ca.signWith() }))
  const of = { ...signed, tls: { ...signed.tls, leafDays: 1000 } }
  await pkiOf(of).write(undefined, observed, formed)
  expect(await dueIn(of, { renewsOld: true })).toEqual([])
  onTestFinished(() => void vi.useRealTimers())
  vi.setSystemTime(Date.now() + 250 * 86_400_000)
  expect(await dueIn(of, { renewsOld: true })).toEqual([
    'node1 server',
    'node1 peer',
    'admin client',
    'admin@node1 client',
  ])
})

test('a CA that has signed nothing follows the inventory, and one that has is only reported', async () => {
  const wrong = withSigner(signerOf({ ca: ca.root, signWith: ca.signWith() }))
  await expect(pkiOf(wrong).write(undefined, observed, formed)).rejects.toMatchObject({ code: 'signer-answer-unfit' })
  const own = withSigner(undefined, wrong.pki.dir)
  const store = await pkiOf(own).write(await pkiOf(own).open(), observed, formed)
  expect([store.trusted, store.signerCa(), signerProblems(own, store, [])]).toEqual([[2], undefined, []])
  const later = withSigner(signerOf({ ca: ca.chain, for: ['server'] }), wrong.pki.dir)
  const kept = await pkiOf(later).write(await pkiOf(later).open(), observed, formed)
  expect(signerProblems(later, kept, [])).toMatchObject([{ warning: true, error: { code: 'signer-differs' } }])
})

test.each<[string, Partial<Signer>, boolean]>([
  ['an issuing CA for all, by default', {}, true],
  ['an issuing CA for all, by choice', { isForChosen: true }, false],
  ['a root for all, by choice', { ca: ca.root, isForChosen: true }, true],
  ['a root for servers', { ca: ca.root, for: ['server'], isForChosen: true }, false],
])('warns of strangers only as needed with %s', (_, settings, warns) => {
  const codes = signerProblems(withSigner(signerOf({ ca: ca.chain, ...settings })), undefined, []).map(
    ({ error }) => error.code,
  )
  expect(codes).toEqual(warns ? ['signer-admits-others'] : [])
})

test("the gateway has the peer certificate from the first stage of a rotation to for: ['server'] on", async () => {
  const of = withSigner(signerOf({ ca: ca.chain, for: ['server'] }))
  await signedStore(undefined, of.pki.dir)
  const store = await openState({ ...of, name: 'prod' }).openPkiToSign()
  expect(gatewayVariables(of, store)).toEqual({})
  await store?.beginCa({ from: 'new', key: 'ecdsa-p256', subject: {}, years: 1, notBefore: new Date() })
  expect(gatewayVariables(of, store)).toMatchObject({ ETCD_CLIENT_CERT_FILE: '/etc/etcd/tls/peer.crt' })
})

test('the client port admits a separate CA of peers only while the gateway needs it', async () => {
  const cas = [await sampleCa(7), { ...(await sampleCa(8)), kinds: ['peer' as const] }]
  const found = { cas, leaves: [], formed: { ...formed, formedAt: '' } }
  const signer = signerOf({ ca: ca.chain, for: ['server'] })
  const store = await createAdoptedPki(join(temporaryFolder(), 'pki'), 'prod', ownCa, found, undefined, signer)
  const names = (): unknown[] => admittedAsClients(store).map(({ name }) => name.cn)
  expect(names()).toEqual(['etcd CA prod 7'])
  await store.beginCa({ from: 'new', key: 'ecdsa-p256', subject: {}, years: 1, notBefore: new Date() })
  expect(names()).toEqual(['etcd CA prod 7', 'etcd CA prod 2', 'etcd CA prod 8', 'etcd peer CA prod 2'])
})

test('an adopted CA without its key leads to the signer if that is another CA', async () => {
  const found = { cas: [{ ...(await sampleCa(7)), key: undefined }], leaves: [], formed: { ...formed, formedAt: '' } }
  const signer = signerOf({ ca: ca.chain })
  const store = await createAdoptedPki(join(temporaryFolder(), 'pki'), 'prod', ownCa, found, undefined, signer)
  expect(store.trust().peer.map(({ name }) => name.cn)).toEqual(['etcd CA prod 7', 'Example Issuing CA'])
})

test('maintain renews our own certificates without waiting for a person, and requests the others 60 days ahead', async () => {
  const of = withSigner(signerOf({ ca: ca.chain, for: ['server'] }))
  const open = async () => (await pkiOf(of).open()) ?? expect.unreachable()
  const answer = async (days: string): Promise<void> => {
    const { signing, folder } = await open()
    const signed = (request: string) => readCertificate(ca.sign(temporaryFile(request), '-days', days))
    await signing.accept(new Map(signing.pending.map((each) => [each, signed(loadRequest(folder, each))])))
  }
  const paused = { code: 'certificates-requested' }
  await expect(pkiOf(of).write(undefined, observed, formed)).rejects.toMatchObject(paused)
  await answer('365')
  await pkiOf(of).write(await open(), observed, formed)
  const start = Date.now()
  onTestFinished(() => void vi.useRealTimers())
  vi.setSystemTime(start + 300 * 86_400_000)
  await requestExpiring(of, await open(), observed, inLastThird)
  vi.setSystemTime(start + 310 * 86_400_000)
  expect(await dueIn(of, { renewal: inLastThird })).toEqual(['node1 peer', 'admin client', 'admin@node1 client'])
  await expect(requestExpiring(of, await open(), observed, inLastThird)).rejects.toMatchObject(paused)
  await answer('730')
  expect(await dueIn(of, { renewal: inLastThird })).toContain('node1 server')
})

test('peer certificates with the reserved name are signed before any command needs them', async () => {
  const of = withSigner(signerOf({ ca: ca.chain, signWith: ca.signWith() }))
  await pkiOf(of).write(undefined, observed, formed)
  const store = (await pkiOf(of).open()) ?? expect.unreachable()
  await signPeerNames(of, store, observed)
  expect(await dueIn(of, { isRecovery: true })).toEqual([])
  await store.setPeerName('issued')
  const down = withSigner(signerOf({ ca: ca.chain, signWith: ['false'] }), of.pki.dir)
  const after = await pkiOf(down).write(await pkiOf(down).open(), observed, formed)
  expect(after.leaf('node1', 'peer')?.certificate.name.cn).toBe(reservedPeerName(of.name))
})
