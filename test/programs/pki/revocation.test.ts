import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { beforeEach, describe, expect, test } from 'vitest'

import { bundleOf } from '#pki/certificate.ts'
import { createPki, createPkiFrom, openPki } from '#pki/open.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import type { PkiStore } from '#pki/store.ts'
import { openssl, temporaryFolder } from '../../unit/pki/openssl.ts'
import { leafRequest, notBefore, sampleCa } from '../../unit/pki/samples.ts'

const tls = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays: 365 } as const
const newCa = { from: 'new', key: 'ecdsa-p256', subject: {}, notBefore, years: 10 } as const
const times = { thisUpdate: notBefore, nextUpdate: new Date(notBefore.getTime() + 90 * 86_400_000) }
const revocation = (serial: string) => ({
  serial,
  revokedAt: notBefore.toISOString(),
  reason: 'keyCompromise' as const,
})

let folder: string
let store: PkiStore
beforeEach(async () => {
  folder = temporaryFolder()
  store = await createPki(join(folder, 'pki'), 'prod', tls, notBefore)
})
const reopen = async (): Promise<PkiStore> => {
  const opened = await openPki(join(folder, 'pki'), 'prod')
  if (!opened) throw new Error('there is no store')
  return opened
}
const crlText = (of: PkiStore): string => {
  writeFileSync(join(folder, 'crl.der'), of.crl())
  writeFileSync(join(folder, 'ca.pem'), bundleOf(of.trust().client))
  return openssl(
    'crl',
    '-inform',
    'der',
    '-in',
    join(folder, 'crl.der'),
    '-noout',
    '-text',
    '-CAfile',
    join(folder, 'ca.pem'),
  )
}
const numberOf = (text: string): number => Number(/CRL Number:\s+(\d+)/.exec(text)?.[1])

describe('a revocation', () => {
  test('is in the next CRL, which has a higher number and can be read by openssl', async () => {
    const [leaf] = await store.issue([{ ...leafRequest({ kind: 'client' }), name: 'app' }])
    const serial = leaf?.serial ?? ''
    const before = numberOf(crlText(store))
    expect(store.isRevoked(serial)).toBe(false)
    expect(await store.revoke([revocation(serial)], times)).toBe(true)
    const again = await reopen()
    expect(again.isRevoked(serial)).toBe(true)
    expect(again.crl()).toEqual(store.crl())
    const text = crlText(again)
    expect(text).toContain(`Serial Number: ${serial}`)
    expect(numberOf(text)).toBeGreaterThan(before)
    expect(again.crlNextUpdate).toEqual(times.nextUpdate)
  })

  test('writes nothing if the certificate is already revoked, however the serial is written', async () => {
    await store.revoke([revocation('A1')], times)
    const { revision } = store
    expect(await store.revoke([{ ...revocation('00a1'), reason: 'superseded' }], times)).toBe(false)
    expect(store.revision).toBe(revision)
    expect(store.revoked).toEqual([revocation('A1')])
  })

  test('stays after a CA rotation: one CRL contains the revocations of all CAs, signed by the present one', async () => {
    await store.revoke([revocation('A1')], times)
    await store.beginCa(newCa)
    await store.issueFrom(2)
    await store.trustOnly([2])
    await store.revoke([revocation('B2')], times)
    const text = crlText(store)
    expect(text).toMatch(/Issuer: CN ?= ?etcd CA prod 2/)
    for (const serial of ['A1', 'B2']) expect(text).toMatch(new RegExp(`Serial Number: 0*${serial}\n`))
  })
})

test('stays in a renewed CRL, which expires later', async () => {
  await store.revoke([revocation('A1')], times)
  const nextUpdate = new Date(times.nextUpdate.getTime() + 86_400_000)
  const before = numberOf(crlText(store))
  await store.renewCrl({ ...times, nextUpdate })
  const again = await reopen()
  expect(again.crlNextUpdate).toEqual(nextUpdate)
  expect(readCrl(again.crl()).revoked).toEqual([revocation('A1')])
  expect(numberOf(crlText(again))).toBeGreaterThan(before)
})

test('stays if the CA made it before its import', async () => {
  const ca = await sampleCa(1, { cluster: 'elsewhere' })
  const dir = join(folder, 'other')
  await createPkiFrom(dir, 'prod', { ca, revoked: [revocation('A1')] }, times)
  const opened = await openPki(dir, 'prod')
  expect(opened?.ca().subject).toBe('CN=etcd CA elsewhere 1')
  expect(opened?.authorities[0]?.imported).toBe(true)
  expect(opened?.isRevoked('A1')).toBe(true)
  expect(opened && readCrl(opened.crl()).revoked).toEqual([revocation('A1')])
})
