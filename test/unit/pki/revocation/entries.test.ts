import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test } from 'vitest'

import type { LeafKind } from '#pki/leaf.ts'
import { createPki, openPki } from '#pki/open.ts'
import { revokedByUser } from '#pki/revocation/by-user.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import type { RevocationReason } from '#pki/revocation/reasons.ts'
import type { CrlTimes, PkiStore } from '#pki/store.ts'
import { leafRequest, notBefore } from '../samples.ts'

const tls = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays: 365 } as const
let folder: string
let store: PkiStore
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'entries-'))
  store = await createPki(folder, 'prod', tls, notBefore)
})
afterEach(() => rmSync(folder, { recursive: true }))

const day = (count: number): Date => new Date(notBefore.getTime() + count * 86_400_000)
const at = (controller: number, hosts = controller): CrlTimes => ({
  thisUpdate: day(controller),
  nextUpdate: day(controller + 365),
  hostsTime: day(hosts),
})
const listed = (of = store): string[] => readCrl(of.crl()).revoked.map(({ serial }) => serial)

async function revoked(name: string, kind: LeafKind, reason: RevocationReason, times = at(0)): Promise<string> {
  const [{ serial } = expect.fail('not issued')] = await store.issue([{ ...leafRequest({ kind, days: 10 }), name }])
  await store.revoke([{ serial, revokedAt: notBefore.toISOString(), reason }], times)
  return serial
}

test.each([
  ['within the margin', at(35), true],
  ['after the margin', at(45), false],
  ["if only the controller's clock is past it", at(400, 5), true],
  ["if only the hosts' clocks are past it", at(5, 400), true],
])('the entry of an expired certificate %s', async (_, times, stays) => {
  const serial = await revoked('app', 'client', 'unspecified')
  await store.revoke([{ serial: 'AB', revokedAt: notBefore.toISOString(), reason: 'unspecified' }], times)
  expect(listed()).toEqual(stays ? [serial, 'AB'] : ['AB'])
  expect(store.isRevoked(serial)).toBe(true)
})

test('a certificate that is revoked after its expiry is in one list, as it may still have connections', async () => {
  const serial = await revoked('app', 'client', 'unspecified', at(100))
  expect(listed()).toEqual([serial])
  await store.renewCrl(at(100))
  expect(listed()).toEqual([])
})

test('the entries of a CA leave once no member trusts it, and return with the revision that trusts it again', async () => {
  const serial = await revoked('app', 'client', 'unspecified')
  await store.issueFrom(await store.beginCa({ from: 'new', key: tls.key, subject: {}, notBefore, years: 10 }))
  await store.trustOnly([2])
  await store.renewCrl(at(0))
  expect(listed()).toEqual([serial])
  await store.retireFormerCas()
  await store.renewCrl(at(0))
  expect(listed()).toEqual([])
  const { revision } = store
  await store.trustOnly([2, 1])
  expect(store.revision).toBe(revision + 1)
  expect(listed(await openPki(folder, 'prod'))).toEqual([serial])
})

test('only the automatic revocations of members and admins end no connections', async () => {
  await revoked('node1', 'peer', 'superseded')
  await revoked('admin@node1', 'client', 'cessationOfOperation')
  const byUser = [await revoked('app', 'client', 'superseded'), await revoked('node2', 'peer', 'keyCompromise')]
  expect(revokedByUser(store)).toEqual(byUser)
})
