import { cp } from 'node:fs/promises'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { updateOlderPki } from '#features/recovery/restore/older-pki.ts'
import { bundleOf } from '#pki/certificate.ts'
import { createPki, openPki } from '#pki/open.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import type { PkiStore } from '#pki/store.ts'
import { cluster, host } from '../../observe/samples.ts'
import { temporaryFolder } from '../../pki/openssl.ts'
import { leafRequest, notBefore } from '../../pki/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const nextCa = { from: 'new', key: 'ecdsa-p256', subject: {}, years: 10, notBefore } as const

test('a recovery with a copy from the middle of a rotation does not trust the retired CA again', async () => {
  const store = await createPki(join(temporaryFolder(), 'pki'), of.name, of.tls, notBefore)
  const next = await store.beginCa(nextCa)
  const older = await copyOf(store)
  await store.issueFrom(next)
  await recover(older, store)
  expect(older.trusted).toEqual([1, next])
  await store.trustOnly([next])
  await recover(older, store)
  expect(older.trusted).toEqual([next])
})

test('a recovery keeps a revocation that a CA has signed which the copy lacks', async () => {
  const store = await createPki(join(temporaryFolder(), 'pki'), of.name, of.tls, notBefore)
  const { serial } = (await store.issue([{ ...leafRequest({ kind: 'client' }), name: 'app' }]))[0]!
  const older = await copyOf(store)
  await store.issueFrom(await store.beginCa(nextCa))
  await store.revoke(
    [{ serial, revokedAt: notBefore.toISOString(), reason: 'keyCompromise' }],
    crlTimes(of, new Date()),
  )
  await recover(older, store)
  expect(older.isRevoked(serial)).toBe(true)
})

async function copyOf({ folder }: PkiStore): Promise<PkiStore> {
  const copy = temporaryFolder()
  await cp(folder, join(copy, of.name), { recursive: true, verbatimSymlinks: true })
  return (await openPki(copy, of.name))!
}

function recover(older: PkiStore, installed: PkiStore): Promise<void> {
  const file = { type: 'file', mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0 } as const
  const files = new Map([
    [layoutOf(of).peerCa, { ...file, text: bundleOf(installed.trust().peer) }],
    [layoutOf(of).clientCrl, { ...file, text: Buffer.from(installed.crl()).toString('base64') }],
  ])
  const observed = { hosts: new Map([['node1', host(of, 'node1', { files, formed: undefined })]]) }
  return updateOlderPki({ session: { cluster: of, state: { openPkiToSign: async () => older } }, observed } as never)
}
