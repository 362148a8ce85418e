import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { layoutOf } from '#deployed/layout.ts'
import { onceInstalled, textFile } from '#desired/file.ts'
import { bundleOf, readCertificate } from '#pki/certificate.ts'
import { createPki, createPkiFrom, openPki } from '#pki/open.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkPkiMatch } from '#preflight/certificates/pki-match.ts'
import { worded } from '../../../facts.ts'
import { errorsOf } from '../../../unit/errors-of.ts'
import { cluster, host } from '../../../unit/observe/samples.ts'
import { caExtensions, opensslCa } from '../../../unit/pki/foreign-material.ts'
import { leafRequest, notBefore } from '../../../unit/pki/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const at = layoutOf(of)
const folder = mkdtempSync(join(tmpdir(), 'trust-check-'))
let store: PkiStore
let older: PkiStore
let foreign: PkiStore

beforeAll(async () => {
  store = await createPki(join(folder, 'pki'), of.name, of.tls, notBefore)
  foreign = await createPki(join(folder, 'foreign'), of.name, of.tls, notBefore)
  execFileSync('cp', ['-a', join(folder, 'pki'), join(folder, 'older')])
  await store.issue([{ ...leafRequest(), name: 'node1' }])
  const opened = await openPki(join(folder, 'older'), of.name)
  if (opened === undefined) throw new Error('the copy is not there')
  older = opened
})
afterAll(() => rmSync(folder, { recursive: true }))

/** A host with the certificates of this store. */
function installed(from: PkiStore, parts: Parameters<typeof host>[2] = {}) {
  const rights = { mode: 0o640, owner: 'root', group: 'etcd' }
  const leaf = from.leaf('node1', 'server')?.certificate.pem
  const texts = [
    textFile(at.peerCa, bundleOf(from.trust().peer), rights),
    ...(leaf === undefined ? [] : [textFile(at.serverCert, leaf, rights)]),
  ]
  const files = new Map(texts.map((file) => [file.path, onceInstalled(file)]))
  return { hosts: new Map([['node1', host(of, 'node1', { files, formed: undefined, ...parts })]]) }
}

test('accepts a host with the certificates of this pki/', () => {
  expect(checkPkiMatch(of, installed(store), store)).toEqual([])
})

test('a plain host needs no pki/ yet', () => {
  const plain = { hosts: new Map([['node1', host(of, 'node1', { formed: undefined })]]) }
  expect(checkPkiMatch(of, plain, undefined)).toEqual([])
  expect(checkPkiMatch(of, plain, store)).toEqual([])
})

test('without pki/, shows the fingerprint of the missing CA and creates no new one', () => {
  const [refusal] = errorsOf(checkPkiMatch(of, installed(store), undefined))
  expect(refusal).toMatchObject({ host: 'node1', exitCode: 3 })
  expect(refusal?.answered).toContain(store.ca().fingerprint)
})

test('without pki/, a record of the cluster on a host is enough to refuse a new CA', () => {
  const remembers = { hosts: new Map([['node1', host(of, 'node1')]]) }
  expect(errorsOf(checkPkiMatch(of, remembers, undefined))).toMatchObject([{ exitCode: 3 }])
})

test('detects the pki/ of another cluster with the same name by its CA', () => {
  const [refusal] = errorsOf(checkPkiMatch(of, installed(store), foreign))
  expect(refusal?.code).toBe('pki-of-another')
  expect(refusal?.answered).toContain(store.ca().fingerprint)
})

test('detects an older copy of pki/ by a certificate that it did not issue', () => {
  expect(older.ca().fingerprint).toBe(store.ca().fingerprint)
  const [refusal] = errorsOf(checkPkiMatch(of, installed(store), older))
  expect(refusal?.code).toBe('pki-outdated')
  expect(refusal?.answered).toContain(store.leaf('node1', 'server')?.serial)
})

test('ignores a certificate of another CA on a host that trusts ours', async () => {
  const [stray] = await foreign.issue([{ ...leafRequest(), name: 'node1' }])
  const { files } = host(of, 'node1', installed(store).hosts.get('node1'))
  const leaf = textFile(at.serverCert, stray?.certificate.pem ?? '', { mode: 0o640, owner: 'root', group: 'etcd' })
  const observed = installed(store, { files: new Map([...files, [leaf.path, onceInstalled(leaf)]]) })
  expect(checkPkiMatch(of, observed, store)).toEqual([])
})

test('detects an older copy of pki/ by a CA that it lacks', async () => {
  const before = await copyOf(store, 'before-rotation')
  const rotating = await copyOf(store, 'rotating')
  await rotating.beginCa({ from: 'new', key: 'ecdsa-p256', subject: {}, years: 10, notBefore })
  const [refusal] = errorsOf(checkPkiMatch(of, installed(rotating), before))
  expect(refusal).toMatchObject({ code: 'pki-outdated', host: 'node1', exitCode: 3, ...worded(/lacks a CA/) })
  expect(refusal?.answered).toContain(rotating.ca(rotating.next).fingerprint)
  expect(checkPkiMatch(of, installed(before), rotating)).toEqual([])
})

test('detects a copy of pki/ from the middle of a rotation by hosts that trust only the new CA', async () => {
  const done = await copyOf(store, 'done')
  const next = await done.beginCa({ from: 'new', key: 'ecdsa-p256', subject: {}, years: 10, notBefore })
  await done.issueFrom(next)
  const amid = await copyOf(done, 'amid')
  await done.issue([{ ...leafRequest(), name: 'node1' }])
  const pausedThere = await copyOf(done, 'paused')
  await done.trustOnly([next])
  expect(errorsOf(checkPkiMatch(of, installed(done), pausedThere))[0]?.message).toMatch(
    /is an older copy: it has an unfinished CA rot/,
  )
  expect(errorsOf(checkPkiMatch(of, installed(done), amid))[0]?.code).toBe('pki-outdated')
  // The last stage was interrupted: hosts still trust both CAs.
  expect(checkPkiMatch(of, installed(pausedThere), done)).toEqual([])
  expect(checkPkiMatch(of, installed(done), done)).toEqual([])
})

test('accepts a host that still trusts only an old CA of ours', async () => {
  const done = await copyOf(store, 'done-without-it')
  const next = await done.beginCa({ from: 'new', key: 'ecdsa-p256', subject: {}, years: 10, notBefore })
  await done.issueFrom(next)
  await done.trustOnly([next])
  expect(checkPkiMatch(of, installed(store), done)).toEqual([])
})

async function copyOf(from: PkiStore, name: string): Promise<PkiStore> {
  execFileSync('cp', ['-a', dirname(from.folder), join(folder, name)])
  const opened = await openPki(join(folder, name), of.name)
  if (opened === undefined) throw new Error('the copy is not there')
  return opened
}

test('accepts a host that has the certificate from before a renewal of the CA, but not a later one', async () => {
  const at1 = join(folder, 'renewed')
  const own = opensslCa(...caExtensions)
  const later = opensslCa(...caExtensions, '-key', own.key, '-days', '4000')
  const ca = ({ cert }: typeof own) => ({
    certificate: readCertificate(readFileSync(cert)),
    key: new Secret(readFileSync(own.key, 'utf8')),
  })
  const times = { thisUpdate: notBefore, nextUpdate: new Date(Date.now() + 86_400_000) }
  const renewed = await createPkiFrom(at1, of.name, { ca: ca(own), revoked: [] }, times)
  const before = installed(renewed)
  await renewed.importCa(ca(later))
  expect(checkPkiMatch(of, before, renewed)).toEqual([])
  const behind = await createPkiFrom(join(folder, 'behind'), of.name, { ca: ca(own), revoked: [] }, times)
  const [refusal] = errorsOf(checkPkiMatch(of, installed(renewed), behind))
  expect(refusal?.message).toMatch(/older certificate of the CA/)
  expect(refusal?.next.join()).toMatch(/certs import-ca/)
})
