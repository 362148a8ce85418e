import { readdirSync, statSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { isExpiring } from '#desired/renewal.ts'
import { inLastThird } from '#features/certificates/rotate/expiring.ts'
import type { Inventory } from '#inventory/define.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory } from '#inventory/resolve.ts'
import type { Certificate } from '#pki/certificate.ts'
import { createPki } from '#pki/open.ts'
import { isDue } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import { appliedCluster, describeSame, recordApplied } from '#session/applied.ts'
import { temporaryFolder } from '../../pki/openssl.ts'

const nodes = { a: { address: '10.0.0.1' }, b: { address: '10.0.0.2' }, c: { address: '10.0.0.3' } }

function clusterOf(keys: Partial<Inventory> = {}): Cluster {
  const raw = { cluster: 'prod', version: '3.6.18', nodes, ssh: { user: 'ana' }, ...keys }
  const examined = examineInventory(raw, { file: '/srv/inventory.ts', connects: false })
  if (examined.kind === 'wrong') throw new Error(JSON.stringify(examined.problems))
  return examined.cluster
}

async function formed(cluster = clusterOf()): Promise<PkiStore> {
  const store = await createPki(join(temporaryFolder(), 'pki'), 'prod', cluster.tls, new Date())
  await store.records.rememberFormed({ clusterId: 'c1', token: 't', formedAt: new Date() })
  await store.records.recordMembers(cluster.nodes)
  await recordApplied(store, cluster)
  return store
}

test('edits of the inventory are left out, but its logins are used', async () => {
  const store = await formed()
  const edited = clusterOf({
    version: '3.7.5',
    nodes: { a: nodes.a, b: { address: '10.0.0.9' }, d: { address: '10.0.0.4' } },
    ssh: { user: 'ben' },
    tls: { sans: ['new.example'] },
    backup: { every: '6h' },
  })
  const { cluster, isRecorded } = await appliedCluster(edited, store)
  expect([isRecorded, describeSame(cluster, clusterOf()), describeSame(cluster, edited)]).toEqual([true, true, false])
  expect(cluster.backup).toMatchObject({ isDefault: true })
  expect(cluster.nodes.map(({ ssh }) => `${ssh.user}@${ssh.host}`)).toEqual([
    'ben@10.0.0.1',
    'ana@10.0.0.2',
    'ana@10.0.0.3',
  ])
})

test('another controller with other logins and paths of secrets writes no new record', async () => {
  const of = (user: string): Cluster =>
    clusterOf({ ssh: { user }, auth: { root: { password: { file: `/home/${user}/root` } } } })
  const store = await formed(of('ana'))
  const inode = (): number => statSync(join(store.folder, 'applied.json')).ino
  const before = inode()
  await recordApplied(store, of('ben'))
  expect(inode()).toBe(before)
  expect((await appliedCluster(of('ben'), store)).cluster).toEqual(of('ben'))
})

test('a range of keys in a role is no source of a secret, so its edit counts', async () => {
  const of = (to: string): Cluster => clusterOf({ auth: { roles: { app: { read: [{ from: 'env', to }] } } } })
  const store = await formed(of('f'))
  expect((await appliedCluster(of('g'), store)).cluster.auth).toEqual(of('f').auth)
  await recordApplied(store, of('g'))
  expect((await appliedCluster(of('f'), store)).cluster.auth).toEqual(of('g').auth)
})

test('the next record removes the temporary file of a killed run', async () => {
  const store = await formed()
  const before = readdirSync(store.folder)
  await writeFile(join(store.folder, '.applied.json.new-0123456789ab'), '{')
  await recordApplied(store, clusterOf({ version: '3.7.5' }))
  expect(readdirSync(store.folder)).toEqual(before)
})

test.each([
  // The version of the record, its leafDays, those of the local inventory, and those that maintain uses.
  [1, 365, undefined, 3650],
  [1, 365, 365, 365],
  [1, 365, 90, 365],
  [1, 90, undefined, 90],
  [2, 365, undefined, 365],
])('a record of version %i with %i days, and %s in the inventory: %i days', async (v, recorded, leafDays, expected) => {
  const store = await formed(clusterOf({ tls: { leafDays: recorded, caYears: v === 1 ? 10 : 20 } }))
  const path = join(store.folder, 'applied.json')
  await writeFile(path, JSON.stringify({ ...JSON.parse(await readFile(path, 'utf8')), v }))
  const { cluster, isRecorded } = await appliedCluster(clusterOf({ tls: { ...(leafDays && { leafDays }) } }), store)
  expect([isRecorded, cluster.tls.leafDays, cluster.tls.caYears]).toEqual([true, expected, 20])
})

test('a run on some of the members keeps the record', async () => {
  const store = await formed()
  await recordApplied(store, clusterOf({ nodes: { a: nodes.a }, version: '3.7.5' }))
  expect((await appliedCluster(clusterOf(), store)).cluster.version).toBe('3.6.18')
})

test.each([
  ['damaged', (store: PkiStore) => writeFile(join(store.folder, 'applied.json'), '{')],
  ['of other members', (store: PkiStore) => store.records.recordMembers(clusterOf().nodes.slice(0, 2))],
])('a record that is %s is ignored, and so are new nodes', async (_, spoil) => {
  const store = await formed()
  await spoil(store)
  const local = clusterOf({ nodes: { a: nodes.a, b: nodes.b, d: { address: '10.0.0.4' } } })
  const { cluster, isRecorded } = await appliedCluster(local, store)
  expect([isRecorded, cluster.nodes.map(({ name }) => name)]).toEqual([false, ['a', 'b']])
})

test.each([
  // The life and what is left of it, in hours; whether it is renewed; whether a maintained cluster warns of it.
  [24, 9, false, false],
  [24, 7, true, false],
  [24, 5, true, true],
  [24, -1, true, true],
  [365 * 24, 123 * 24, false, false],
  [365 * 24, 31 * 24, true, false],
  [365 * 24, 29 * 24, true, true],
  [3650 * 24, 1220 * 24, false, false],
  [3650 * 24, 366 * 24, true, false],
  [3650 * 24, 364 * 24, true, true],
])('a certificate of %s hours with %s left: renewed %s, warning %s', async (life, left, isRenewed, warns) => {
  const [store, now] = [await formed(), new Date()]
  const inHours = (hours: number): Date => new Date(now.getTime() + hours * 3_600_000)
  const certificate = { notBefore: inHours(left - life), notAfter: inHours(left) } as Certificate
  expect(isExpiring(inLastThird, { kind: 'peer', certificate, days: life / 24 }, store, now)).toBe(isRenewed)
  expect(isDue(certificate, now, true)).toBe(warns)
})

test('a certificate that ends with its CA is not renewed again and again', async () => {
  const store = await formed()
  expect(
    isExpiring(inLastThird, { kind: 'peer', certificate: store.ca(), days: 36_500 }, store, store.ca().notAfter),
  ).toBe(false)
})

test('a record without backup makes up due, and is no choice against backups', async () => {
  const { backup: _, ...recorded } = clusterOf()
  const { cluster } = await appliedCluster(clusterOf(), await formed(recorded))
  expect([cluster.backup, cluster.noBackup, describeSame(cluster, clusterOf())]).toEqual([undefined, undefined, false])
})
