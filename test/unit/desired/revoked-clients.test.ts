import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeEach, expect, test } from 'vitest'

import { ClusterPki } from '#desired/cluster-pki.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { openState } from '#state/state.ts'
import { cluster, host } from '../observe/samples.ts'

const app = { name: 'app', kind: 'client' } as const
let of: Cluster
let store: PkiStore
let observed: ObservedState

beforeEach(async () => {
  const folder = await mkdtemp(join(tmpdir(), 'etcd-deploy-pki-'))
  const inventory = cluster({ tls: { mode: 'mutual', clients: { app: { cn: 'app' }, other: { cn: 'other' } } } })
  of = { ...inventory, pki: { ...inventory.pki, dir: folder } }
  observed = { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name)])) }
  store = await new ClusterPki({ cluster: of, state: openState(of), emit: () => {} }).write(undefined, observed, {
    kind: 'bootstrap',
    token: 't',
  })
  return () => rm(folder, { recursive: true })
})

test('a renewal skips revoked clients', async () => {
  await revokeNewest('app')
  expect(isClientRevoked(store, app)).toBe(true)
  const renewal = { kinds: new Set(['client'] as const) }
  const pki = new ClusterPki({ cluster: of, state: openState(of), emit: () => {}, renewal })
  const due = pki.certificates.due((await pki.open()) ?? store, observed)
  expect(due.map(({ name }) => name)).toEqual(['admin', 'admin@node1', 'admin@node2', 'admin@node3', 'other'])
})

test('a new CA issues no certificate for a revoked client', async () => {
  await revokeNewest('app')
  const from = store.generation
  const to = await store.beginCa({ from: 'new', key: 'ecdsa-p256', subject: {}, years: 10, notBefore: new Date() })
  await store.issueFrom(to)
  await store.trustOnly([to])
  expect(from).not.toBe(to)
  const due = new ClusterPki({ cluster: of, state: openState(of), emit: () => {} }).certificates.due(store, observed)
  expect(due.map(({ name, kind }) => `${name} ${kind}`)).toContain('other client')
  expect(due.map(({ name }) => name)).not.toContain('app')
})

test('a client is no longer revoked once it has a new certificate', async () => {
  const leaf = await revokeNewest('app')
  const { dnsNames, ipAddresses } = leaf.certificate
  const request = { ...app, cn: 'app', subject: {}, dnsNames, ipAddresses, key: 'ecdsa-p256' as const }
  await store.issue([{ ...request, notBefore: new Date(), days: 30 }])
  expect(isClientRevoked(store, app)).toBe(false)
})

test('the certificate of etcdctl on the hosts is renewed even if it was revoked', async () => {
  await revokeNewest('admin')
  expect(isClientRevoked(store, { name: 'admin', kind: 'client' })).toBe(false)
})

async function revokeNewest(name: string) {
  const leaf = store.leaf(name, 'client')
  if (leaf === undefined) throw new Error(name)
  const now = new Date()
  const revocation = { serial: leaf.serial, revokedAt: now.toISOString(), reason: 'keyCompromise' as const }
  await store.revoke([revocation], { thisUpdate: now, nextUpdate: new Date(now.getTime() + 86_400_000) })
  return leaf
}
