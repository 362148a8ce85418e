import { expect, test } from 'vitest'

import { allWaves } from '#engine/plan.ts'
import { checkSameMembers } from '#features/recovery/restore/situation.ts'
import { checkIsLost, checkNoCluster, checkSameSnapshot } from '#features/recovery/snapshot/refusals.ts'
import { initialCluster } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import {
  checkSnapshotAuth,
  checkQuota,
  checkSnapshotFits,
  checkSnapshotVersion,
} from '#preflight/data/snapshot-fits.ts'
import playbook from '../../../../../playbooks/up.ts'
import { desiredState } from '../../../desired/samples.ts'
import { errorsOf } from '../../../errors-of.ts'
import { cluster, host, stopped, unit } from '../../../observe/samples.ts'

const of = cluster()
const off = unit({ loaded: false, active: 'inactive', enabled: false })
const plain = (name: string) => ({ ...stopped(of, name), unit: off, dataEntries: [], formed: undefined })
const blank: ObservedState = { hosts: new Map(of.nodes.map(({ name }) => [name, plain(name)])) }
const restores = { file: '/backup.db', sizeBytes: 4096, sha256: 'ab'.repeat(32), isProven: true }
const [stage] = playbook.stages

test('every member gets the same snapshot before the first one starts', () => {
  const desired = { ...desiredState(of, blank, { kind: 'bootstrap', token: 't' }), restores }
  const waves = allWaves(stage!, desired, blank)
  const whats = waves.map((wave) => wave.map(({ what }) => what))
  const restored = whats.findIndex((wave) => wave.some((what) => what.startsWith('restore the snapshot')))
  const started = whats.findIndex((wave) => wave.some((what) => what.startsWith('start the member')))
  expect(whats[restored]?.filter((what) => what.startsWith('restore the snapshot'))).toHaveLength(3)
  expect(started).toBeGreaterThan(restored)
  // If the unit were enabled earlier, a boot could start the member empty.
  expect(whats.findIndex((wave) => wave.some((what) => what.startsWith('enable ')))).toBeGreaterThan(restored)
  const end = waves.flat().reduce((state, change) => change.predict(state), blank)
  for (const { name } of of.nodes) {
    const on = reached(end, name)
    expect([isHealthy(on), on !== undefined && hasMemberData(clusterOn(of, name), on)]).toEqual([true, true])
  }
})

test('a member of an existing cluster gets no data from a snapshot, even if its own is lost', () => {
  const desired = { ...desiredState(of, blank, { kind: 'formed', token: 't', clusterId: 'cc' }), restores }
  const planned = allWaves(stage!, desired, blank).flat()
  expect(planned.filter(({ what }) => what.startsWith('restore'))).toEqual([])
})

test('a restore is refused if a cluster runs or pki/ records one', () => {
  expect(errorsOf(checkNoCluster(of, blank, false, ''))[0]).toBeUndefined()
  expect(errorsOf(checkNoCluster(of, blank, true, ''))[0]).toMatchObject({
    exitCode: 3,
    answered: 'pki/ records that the cluster was created',
  })
  const one = { hosts: new Map([...blank.hosts, ['node2', host(of, 'node2')] as const]) }
  expect(errorsOf(checkNoCluster(of, one, false, ''))[0]).toMatchObject({ exitCode: 3, answered: 'found on node2' })
  expect(checkIsLost(of, blank, '')).toEqual([])
  expect(errorsOf(checkIsLost(of, one, ''))[0]).toMatchObject({ exitCode: 3, answered: 'found on node2' })
  expect(errorsOf(checkIsLost(of, one, ''))[0]?.next[0]).toMatch(/^this directory is now a controller of it;/)
})

test.each([
  ['3.5.0', undefined],
  ['3.6.0', undefined],
  [null, undefined],
  ['3.7.0', { exitCode: 3, next: ['set version to 3.7 or later in the inventory'] }],
])('checks whether etcd 3.6 can read a snapshot of %s', (clusterVersion, refused) => {
  const newest = { ...of, version: '3.6.18' }
  const found = errorsOf(checkSnapshotVersion(newest, { file: '/backup.db', clusterVersion }))[0]
  if (refused === undefined) expect(found).toBeUndefined()
  else expect(found).toMatchObject(refused)
})

test("a restore with etcd's authentication needs client certificates", () => {
  expect(errorsOf(checkSnapshotAuth(of, { file: '/a.db', authEnabled: true }))[0]).toMatchObject({ exitCode: 3 })
  expect(errorsOf(checkSnapshotAuth(of, { file: '/a.db', authEnabled: false }))[0]).toBeUndefined()
  expect(
    errorsOf(checkSnapshotAuth(cluster({ tls: { mode: 'mutual' } }), { file: '/a.db', authEnabled: true }))[0],
  ).toBeUndefined()
})

test('an unfinished restore resumes only with the same snapshot and members', () => {
  const args = { sha256: restores.sha256, members: initialCluster(of), gone: [] }
  const finish = 'etcd-deploy snapshot restore /backup.db'
  expect(errorsOf(checkSameSnapshot({ args, finish }, restores))[0]).toBeUndefined()
  const other = { ...restores, sha256: 'cd'.repeat(32) }
  expect(errorsOf(checkSameSnapshot({ args, finish }, other))[0]).toMatchObject({
    exitCode: 3,
    message: expect.stringContaining('another snapshot'),
  })
  const moved = cluster({
    nodes: { node1: { address: '10.0.0.1' }, node2: { address: '10.0.0.2' }, node3: { address: '10.0.0.9' } },
  })
  expect(errorsOf(checkSameMembers({ cluster: moved }, args, ''))[0]).toMatchObject({
    exitCode: 3,
    message: expect.stringContaining('the members or addresses in the inventory have changed'),
  })
})

test('the unused end of a copied database does not count for the quota', () => {
  const small = cluster({ settings: { 'quota-backend-bytes': '16MiB' } })
  const copy = { file: '/db', sizeBytes: 17 * 2 ** 20 }
  expect(checkQuota(small, { ...copy, totalSizeBytes: 2 ** 20 })).toEqual([])
  expect(errorsOf(checkQuota(small, copy))[0]).toMatchObject({ exitCode: 3 })
})

test('checks that cannot read the database say so', () => {
  expect(checkSnapshotFits(of, restores)).toMatchObject([
    { warning: true, error: { message: expect.stringContaining('were not checked') } },
  ])
})
