import { expect, test } from 'vitest'

import { removedHostProblems } from '#features/members/removed-host.ts'
import type { ObservedFile, ReachedHost } from '#observe/state.ts'
import { checkRenamableData, checkWritableData } from '#preflight/data/renamable.ts'
import { cluster, host, reading } from '../observe/samples.ts'

const of = cluster()
const directory: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 1 }

function withReadOnly(mount: string) {
  const on = host(of, 'node3', {
    files: new Map(['/var/lib/etcd', '/var/lib/etcd/member'].map((path) => [path, directory])),
    mounts: ['/', '/var/lib/etcd'],
    restricted: new Map([[mount, 'ro']]),
  })
  const { observed } = reading({ node3: on })
  return {
    join: checkWritableData(of, 'node3', observed),
    cleanup: removedHostProblems(of, 'node3', on, observed, 'c3'),
  }
}

test('a read-only data disk refuses a new member and the cleanup, and the advice names the directory', () => {
  const error = { code: 'disk-read-only', next: expect.arrayContaining([expect.stringContaining('-T /var/lib/etcd,')]) }
  expect(withReadOnly('/var/lib/etcd')).toMatchObject({ join: [{ error }], cleanup: [{ error }] })
})

test('another read-only file system does not matter', () => {
  expect(withReadOnly('/')).toEqual({ join: [], cleanup: [] })
})

const member = '/var/lib/etcd/member'
const files = new Map(['/var/lib/etcd', member].map((path) => [path, directory]))

function refusedMounts(state: Partial<ReachedHost>, purge = false): string[] {
  const withWal = cluster({ paths: { wal: '/srv/wal' } })
  return checkRenamableData(withWal, 'node3', host(withWal, 'node3', { files, ...state }), { purge }).map(
    ({ error }) => `${error.exitCode} ${error.code} ${error.message.split(/ (is|can) /)[0]}`,
  )
}

test.each<[string, Partial<ReachedHost>, string]>([
  ['at member', { mounts: [member] }, member],
  ['below member', { mounts: [`${member}/wal`], fstab: [`${member}/wal`] }, `${member}/wal`],
  ['of one file', { mounts: [`${member}/snap/db`] }, `${member}/snap/db`],
  ['at member in the WAL directory', { mounts: ['/srv/wal/member'] }, '/srv/wal/member'],
  ['that is only in fstab', { fstab: ['/var/lib//etcd/member/wal/'] }, `${member}/wal`],
  ['that is only a unit', { mountUnits: ['var-lib-etcd-member-wal.automount'] }, `${member}/wal`],
  ['behind a link', { mounts: ['/a\\040b/member'], links: new Map([['/var/lib/etcd', '/a b']]) }, '/a b/member'],
])('a mount %s is refused', (_, state, path) => {
  expect(refusedMounts(state)).toEqual([`3 mount-in-data ${path}`])
})

test('mounts at, above and beside the data and WAL directories pass', () => {
  const mounts = ['/', '/var/lib/etcd', '/srv', '/srv/wal', '/var/lib/etcd/wal', '/var/lib/etcd/members', '/x/member']
  expect(refusedMounts({ mounts, fstab: mounts }, true)).toEqual([])
})

test('a mount in renamed data matters only for a deletion', () => {
  const mounts = [`${member}.2026-01-01T000000Z/wal`]
  expect([refusedMounts({ mounts }), refusedMounts({ mounts }, true)]).toEqual([[], [`3 mount-in-data ${mounts[0]}`]])
})

test('a host without data has nothing to rename, but gets no new member below a line of fstab', () => {
  const on = host(of, 'node3', { files: new Map(), fstab: [`${member}/wal`] })
  expect(checkRenamableData(of, 'node3', on)).toEqual([])
  expect(checkWritableData(of, 'node3', reading({ node3: on }).observed)).toMatchObject([
    { error: { code: 'mount-in-data' } },
  ])
})
