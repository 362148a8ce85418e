import { mkdtempSync, rmSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { createPki, openPki } from '#pki/open.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkCrlMatch } from '#preflight/certificates/crl-match.ts'
import { errorsOf } from '../../errors-of.ts'
import { cluster, host } from '../../observe/samples.ts'
import { leafRequest, notBefore } from '../../pki/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const { clientCrl } = layoutOf(of)
const folder = mkdtempSync(join(tmpdir(), 'forgotten-'))
let store: PkiStore
let older: PkiStore
let foreign: PkiStore

beforeAll(async () => {
  store = await createPki(join(folder, 'pki'), of.name, of.tls, notBefore)
  foreign = await createPki(join(folder, 'foreign'), of.name, of.tls, notBefore)
  await cp(join(folder, 'pki'), join(folder, 'older'), { recursive: true, verbatimSymlinks: true })
  for (const each of [store, foreign]) await each.revoke([revocation], { thisUpdate: notBefore, nextUpdate: notBefore })
  const opened = await openPki(join(folder, 'older'), of.name)
  if (opened === undefined) throw new Error('the copy is not there')
  older = opened
})
afterAll(() => rmSync(folder, { recursive: true }))

const revocation = { serial: 'AB12', revokedAt: notBefore.toISOString(), reason: 'keyCompromise' } as const

function withList(list: Uint8Array) {
  const file = { type: 'file', mode: 0o640, owner: 'root', group: 'etcd', size: list.length, modifiedS: 0 } as const
  const files = new Map([[clientCrl, { ...file, text: Buffer.from(list).toString('base64') }]])
  return { hosts: new Map([['node1', host(of, 'node1', { files })]]) }
}

test('refuses a copy of pki/ from before a revocation, which would accept the revoked client again', async () => {
  const [refusal] = errorsOf(await checkCrlMatch(of, withList(store.crl()), older))
  expect(refusal).toMatchObject({ host: 'node1', exitCode: 3 })
  expect(refusal?.message).toMatch(/is an older copy/)
  expect(refusal?.answered).toContain('AB12')
})

test('accepts a host that does not have the latest revocation yet', async () => {
  expect(await checkCrlMatch(of, withList(older.crl()), store)).toEqual([])
  expect(await checkCrlMatch(of, withList(store.crl()), store)).toEqual([])
})

test('ignores a damaged CRL and a CRL of another CA, which are replaced', async () => {
  expect(await checkCrlMatch(of, withList(Buffer.from('broken')), store)).toEqual([])
  expect(await checkCrlMatch(of, withList(foreign.crl()), older)).toEqual([])
})

test('tells a copy that its admin certificate is revoked, whichever key has signed the list', async () => {
  const [admin] = await older.issue([{ ...leafRequest({ kind: 'client', cn: 'root' }), name: 'admin' }])
  await foreign.revoke([{ ...revocation, serial: admin?.serial ?? '' }], {
    thisUpdate: notBefore,
    nextUpdate: notBefore,
  })
  const [refusal] = errorsOf(await checkCrlMatch(of, withList(foreign.crl()), older))
  expect(refusal).toMatchObject({ code: 'pki-outdated', message: expect.stringContaining('admin certificate') })
})
