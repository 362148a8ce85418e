import { expect, test } from 'vitest'

import type { AuthStatus } from '#features/auth/status/section.ts'
import { jobLayoutOf } from '#features/backups/job/layout.ts'
import { backupsSection } from '#features/backups/status/section.ts'
import type { Due } from '#features/maintain/due.ts'
import { findingsOf, lastingWarnings } from '#features/maintain/findings.ts'
import type { BackupJson } from '#features/past/backups/backup-model.ts'
import { defragTool } from '#features/space/steps.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import type { StatusReading } from '#features/status/reading.ts'
import { loadSections } from '#features/status/sections.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ReachedHost } from '#observe/state.ts'
import { cluster, etcd, host, reading } from '../../observe/samples.ts'
import { backupAt, diskWith } from '../backups/samples.ts'
import { statusOf } from '../status/with-sections.ts'

const version = '3.6.18'
const sections = await loadSections()
const { now } = reading()
const daysAgo = (days: number): Date => new Date(now.getTime() - days * 86_400_000)

interface Case {
  of?: Cluster
  node1?: Partial<ReachedHost>
  ofSections?: StatusReading['ofSections']
  status?: Partial<ClusterStatus>
  left?: Due
  isByHand?: boolean
  list?: typeof findingsOf
}

/** The findings for three healthy members, each as one line with its fixes. */
function reported({
  of = cluster({ version }),
  node1,
  ofSections,
  status,
  left,
  isByHand = false,
  list = findingsOf,
}: Case): string[] {
  const file = { type: 'file', mode: 0o644, owner: 'root', group: 'root', size: 1, modifiedS: 0 } as const
  const { timer, settings } = jobLayoutOf(of)
  const paths = [defragTool(of, version), ...(of.backup === undefined ? [] : [timer, settings])]
  const files = new Map(paths.map((path) => [path, file]))
  const hosts = of.nodes.map(({ name }) => [name, host(of, name, { files, ...(name === 'node1' && node1) })] as const)
  const read = reading(Object.fromEntries(hosts), { cluster: of, ...(ofSections && { ofSections }) })
  const facts = { cluster: of, local: of, isByHand, sections, observed: read.observed, ...(left && { left }) }
  return list({ ...facts, status: { ...statusOf(read), ...status } }).map((each) =>
    [each.code, each.host, each.message, ...each.next].filter((part) => part !== undefined).join(' | '),
  )
}

function lines(...patterns: RegExp[]): unknown[] {
  return patterns.map((pattern): unknown => expect.stringMatching(pattern))
}

test('a cluster without problems has no findings', () => {
  expect(reported({})).toEqual([])
})

test('a dry run does not warn of a delivery that it names as due', () => {
  const files = { client: 'app', directory: '/tls', notSeen: null, notAfter: null, daysLeft: null, due: false }
  const status = { deliveries: ['db1', 'db2'].map((name) => ({ ...files, host: name, differs: 'missing' })) }
  const left = { renew: [], deliver: ['app on db1'], defragment: [] }
  expect(reported({ status })).toEqual(lines(/db1.*missing/, /db2.*missing/))
  expect(reported({ status, left })).toEqual(lines(/db2.*missing/))
  const differs = '/tls/ca.crt does not belong to this cluster, and is not replaced'
  expect(reported({ status: { deliveries: [{ ...files, host: 'db1', differs }] }, left })).toHaveLength(1)
})

function backup(days: number, parts: Partial<BackupJson> = {}): BackupJson {
  const time = daysAgo(days).toISOString()
  return backupAt(time, { clusterId: statusOf(reading()).clusterId ?? '', tested: time, ...parts })
}

test.each([
  ['recent and tested', [backup(0.1)], []],
  ['old', [backup(1)], [/^the last backup is missing or too old.*backup now$/]],
  ['untested', [backup(0.1, { tested: null })], [/^the last restore test is missing.*snapshot test --latest$/]],
  ['suspect', [backup(0.1, { suspect: 'it differs' }), backup(0.2)], [/^backup-suspect \| node1 .*it differs/]],
])('backups that are %s', (_, backups, expected) => {
  const of = cluster({ version, backup: { every: '6h', test: '7d' } })
  const listed = { host: 'node1', backups, disk: diskWith(1000), failed: { backup: undefined, test: undefined } }
  expect(reported({ of, ofSections: new Map([[backupsSection, [listed]]]) })).toEqual(lines(...expected))
})

test('a release with known bugs is no finding, but one lasting warning with the way to a fixed one', () => {
  const of = cluster({ version })
  const node1 = { etcd: etcd(of, 'node1', {}, { version: '3.6.0' }) }
  expect(reported({ node1 }).join()).not.toContain('known bugs')
  expect(reported({ node1, list: lastingWarnings })).toEqual(
    lines(/^known-bugs \| etcd 3\.6\.0 has known bugs.*etcd-deploy upgrade 3\.6\.\d+$/),
  )
})

test('a database that is mostly free, and was left so, needs no person', () => {
  const sizes = { dbSizeBytes: 500 * 2 ** 20, dbSizeInUseBytes: 100 * 2 ** 20 }
  const node1 = { etcd: etcd(cluster({ version }), 'node1', {}, sizes) }
  expect(reported({ node1 })).toEqual([])
  expect(reported({ node1, list: lastingWarnings })).toEqual(
    lines(/^node1 \| most of the database is free space.*space --reclaim$/),
  )
})

test.each([
  ['error', 1, 1],
  ['attention', 4, 1],
  ['note', 0, 0],
] as const)(
  'a warning of the severity %s gives status the exit code %i, and maintain agrees',
  (severity, exitCode, findings) => {
    const warnings = [{ host: 'node1', message: 'a fact', next: [], severity }]
    const status = statusOf({ ...reading(), warnings })
    expect(status.exitCode).toBe(exitCode)
    expect(reported({ status })).toHaveLength(findings)
  },
)

test('a missing schedule is a finding only in a run that is not itself the schedule', () => {
  const warnings = [
    { host: undefined, code: 'maintain-not-scheduled', message: 'none', next: [], severity: 'attention' as const },
  ]
  const status = statusOf({ ...reading(), warnings })
  expect([reported({ status }), reported({ status, isByHand: true })]).toEqual([[], ['maintain-not-scheduled | none']])
})

test('a disk without room for a defragmentation', () => {
  const of = cluster({ version })
  const sizes = { dbSizeBytes: 2 ** 30, dbSizeInUseBytes: 2 ** 30 }
  const space = new Map([[clusterOn(of, 'node1').paths.data, { freeKiB: 2 ** 20, fileSystem: 'ext4' }]])
  expect(reported({ list: lastingWarnings, node1: { space, etcd: etcd(of, 'node1', {}, sizes) } })).toEqual(
    lines(/node1 \| a defragmentation needs .* of free disk space/),
  )
})

const unset = { what: 'the password of db', why: 'the environment variable DB_PASSWORD is not set' }
const withUsers: AuthStatus = { enabled: true, users: 2, differences: [], notChecked: [unset] }

test.each<[string, Partial<AuthStatus>, RegExp[]]>([
  ['a password that the schedule lacks needs no person', {}, []],
  ['drift does', { differences: [{ what: 'create the role db', why: 'missing' }] }, [/^up would create the role db/]],
  [
    'and so do users that cannot be read',
    { enabled: null, users: null, notChecked: [{ what: 'users and roles', why: 'permission denied' }] },
    [/^not checked: users and roles/],
  ],
])('with auth, %s', (_, parts, expected) => {
  expect(reported({ status: { auth: { ...withUsers, ...parts } } })).toEqual(lines(...expected))
})
