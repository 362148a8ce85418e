import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { createPki } from '#pki/open.ts'
import { openState } from '#state/state.ts'
import { withFile } from '../observe/deployed-hosts.ts'
import { cluster, host } from '../observe/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const observed = { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name)] as const)) }
const dayMs = 86_400_000
let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'cluster-pki-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

/** A store with a CA of this age, and certificates that expire in this number of days. */
async function storeOf({ caDaysAgo, endsInDays }: { caDaysAgo: number; endsInDays: number }) {
  const made = new Date(Date.now() - caDaysAgo * dayMs)
  const store = await createPki(folder, of.name, { ...of.tls, caYears: 1 }, made)
  const pki = new ClusterPki({ cluster: of, state: openState(of), emit: () => {} })
  const desired = pki.certificates.due(store, observed)
  const notBefore = new Date(Date.now() - 2 * dayMs)
  const issued = desired.map((request) => ({ ...request, notBefore, days: 2 + endsInDays }))
  return { store, pki, issue: () => store.issue(issued) }
}

test('for other commands than up, a certificate is only due once it has expired', async () => {
  const valid = await storeOf({ caDaysAgo: 10, endsInDays: 1 })
  await valid.issue()
  expect(valid.pki.certificates.due(valid.store, observed)).toEqual([])
  rmSync(folder, { recursive: true })
  const over = await storeOf({ caDaysAgo: 10, endsInDays: -1 })
  await over.issue()
  const due = over.pki.certificates.due(over.store, observed)
  expect(due.map(({ name, kind }) => `${name} ${kind}`).toSorted()).toEqual(
    [
      ...of.nodes.flatMap(({ name }) => [`${name} peer`, `${name} server`, `admin@${name} client`]),
      'admin client',
    ].toSorted(),
  )
})

test('a wrong clock stops a run that issues certificates, but not a restart, which issues none', async () => {
  const { store, pki } = await storeOf({ caDaysAgo: 10, endsInDays: 1 })
  const hostMs = Date.now() + 400 * dayMs
  const clock = { hostMs, earliestMs: Date.now() - 50, latestMs: Date.now() }
  const ahead = { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name, { clock })] as const)) }
  expect(pki.certificates.due(store, ahead)).toHaveLength(3 * of.nodes.length + 1)
  const refusal = expect.objectContaining({ message: expect.stringMatching(/400 days behind the clocks/) as string })
  await expect(pki.toBeMade(store, ahead)).rejects.toThrow(refusal)
  await expect(pki.write(store, ahead, { kind: 'formed', token: 't', clusterId: 'cc' })).rejects.toThrow(refusal)
})

test('up replaces a revoked certificate of a member, with which it could not connect again after a restart', async () => {
  const { store, pki, issue } = await storeOf({ caDaysAgo: 10, endsInDays: 100 })
  await issue()
  const serial = store.leaf('node2', 'peer')?.serial ?? ''
  const revocation = { serial, revokedAt: new Date().toISOString(), reason: 'unspecified' as const }
  await store.revoke([revocation], { thisUpdate: new Date(), nextUpdate: new Date(Date.now() + dayMs) })
  const holding = withFile(observed, 'node2', layoutOf(of).peerCert, store.leaf('node2', 'peer')?.certificate.pem)
  expect(pki.certificates.due(store, holding)).toEqual([])
  // No command installs a revoked certificate.
  expect(pki.certificates.due(store, observed)).toMatchObject([{ name: 'node2', kind: 'peer' }])
  const up = new ClusterPki({ cluster: of, state: openState(of), emit: () => {}, replacesRevoked: true })
  expect(up.certificates.due(store, holding).map(({ name, kind }) => `${name} ${kind}`)).toEqual(['node2 peer'])
  const add = new ClusterPki({ cluster: of, state: openState(of), emit: () => {}, joins: 'node2' })
  expect(add.certificates.due(store, holding)).toMatchObject([{ name: 'node2', kind: 'peer' }])
})
