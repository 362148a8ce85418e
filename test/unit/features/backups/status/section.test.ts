import { expect, test } from 'vitest'

import { jobLayoutOf } from '#features/backups/job/layout.ts'
import { backupsSection } from '#features/backups/status/section.ts'
import type { BackupJson, ListedHost } from '#features/past/backups/backup-model.ts'
import { noColors } from '#ui/colors.ts'
import { cluster, host, reading } from '../../../observe/samples.ts'
import { statusOf, statusText } from '../../status/with-sections.ts'
import { backupAt, diskWith } from '../samples.ts'

const plain = cluster({ backup: { every: '6h', test: '7d' } })
const copying = cluster({ backup: { every: '6h', copyWith: ['cp', '{file}', '/mnt/{name}'] } })
const now = new Date('2026-11-21T12:00:00Z')

/** The status of a cluster whose timers were installed so many hours ago. */
function withBackups(
  installedHours: number,
  backups: readonly BackupJson[],
  of = plain,
  parts: Partial<ListedHost> | { notListed: string } = {},
) {
  const timer = {
    type: 'file',
    mode: 0o644,
    owner: 'root',
    group: 'root',
    size: 1,
    modifiedS: now.getTime() / 1000 - installedHours * 3600,
  } as const
  const node1 = host(of, 'node1')
  const on = node1.kind === 'reached' ? node1 : undefined
  if (on === undefined) throw new Error('the sample host is reached')
  const at = jobLayoutOf(of)
  const files = new Map([...on.files, [at.timer, timer], [at.settings, timer]])
  const listed = { backups: [...backups], disk: diskWith(1000), failed: { backup: undefined, test: undefined } }
  const backupHosts = [{ host: 'node1', ...('notListed' in parts ? parts : { ...listed, ...parts }) }]
  const ofSections = new Map([[backupsSection, backupHosts]])
  return statusOf(reading({ node1: host(of, 'node1', { files }) }, { cluster: of, ofSections, now }))
}

function backup(hours: number, parts: Partial<BackupJson> = {}): BackupJson {
  const time = new Date(now.getTime() - hours * 3_600_000).toISOString()
  return backupAt(time, { name: `before-${hours}h`, clusterId: clusterId(), tested: time, ...parts })
}

function clusterId(): string {
  return statusOf(reading()).clusterId ?? ''
}

test('shows the ages of the newest backup and of the last test', () => {
  const status = withBackups(1000, [backup(5, { tested: null }), backup(30)])
  expect(status.backups).toMatchObject({
    newest: { name: 'before-5h', ageSeconds: 5 * 3600 },
    tested: { name: 'before-30h', ageSeconds: 30 * 3600 },
    backupDue: false,
    testDue: false,
  })
  expect(status.exitCode).toBe(0)
  expect(statusText(status, { colors: noColors, columns: 100 })).toContain(
    'newest backup 5 hours old · last restore test 30 hours ago',
  )
})

test.each([
  ['a backup older than twice its interval', 1000, [backup(13)], [true, false]],
  ['a test older than twice its interval', 1000, [backup(1, { tested: null }), backup(15 * 24)], [false, true]],
  ['a backup of another cluster does not count', 1000, [backup(1, { clusterId: 'ff' })], [true, true]],
  ['a date in the future does not count', 1000, [backup(-720, { isFutureDated: true, tested: null })], [true, true]],
  ['a suspect backup does not count', 1000, [backup(1, { suspect: 'it differs', tested: null })], [true, true]],
  ['no backup at all', 1000, [], [true, true]],
])('exits with 4: %s', (_, installed, backups, [backupDue, testDue]) => {
  const status = withBackups(installed, backups)
  expect(status.backups).toMatchObject({ backupDue, testDue })
  expect(status.exitCode).toBe(4)
})

const unread = { host: 'node2', notListed: 'no route to the host', isUnreachable: true }
const empty = { host: 'node1', backups: [], disk: diskWith(1000), failed: {} }

test.each([
  ['all hosts', [unread], /\nthe backups on node2 are unknown\n/, []],
  ['the host with the backups', [empty, unread], /\nthe backups on node2 are unknown\n/, []],
  [
    'another host',
    [{ ...empty, backups: [backup(5, { tested: null })] }, unread],
    /5 hours old · the backups on node2 are unknown/,
    ['saved'],
  ],
])('never reports none or zero without %s', (_, hosts, text, kinds) => {
  const status = statusOf(reading({}, { cluster: plain, ofSections: new Map([[backupsSection, hosts]]), now }))
  expect(status).toMatchObject({ backupsUnread: ['node2'] })
  expect(status.backups === null).toBe(hosts.length === 1)
  expect(statusText(status, { colors: noColors, columns: 100 })).toMatch(text)
  expect(backupsSection.metrics?.[0]?.samples(status).map(([{ kind }]) => kind)).toEqual(kinds)
})

test('new timers have time for their first backup', () => {
  expect(withBackups(2, []).exitCode).toBe(0)
})

test('names copies that fail while the backups succeed', () => {
  const copied = new Date(now.getTime() - 13 * 3_600_000).toISOString()
  const status = withBackups(1000, [backup(1), backup(13, { copied })], copying)
  expect(status.backups).toMatchObject({ backupDue: false, copyDue: true, copied: { name: 'before-13h' } })
  expect(status.exitCode).toBe(4)
  expect(statusText(status, { colors: noColors, columns: 100 })).toContain(
    'the last copy of a backup is missing or too old',
  )
  expect(withBackups(1000, [backup(1, { copied })], copying).exitCode).toBe(0)
  expect(withBackups(1000, [backup(1)]).exitCode).toBe(0)
})

test.each([
  ['a listing that has failed', [], { notListed: 'Input/output error' }, 4, 'could not be listed: Input/output error'],
  ['a disk without room for the next backup', [backup(1)], { disk: diskWith(400) }, 4, 'the backups in /var/backups'],
  ['a copy that has just failed', [backup(1, { copyFailed: true })], {}, 4, 'could not copy'],
  ['a failed copy before a restore', [backup(1, { copyFailed: true, clusterId: 'ab' })], {}, 4, 'could not copy'],
  ['a suspect newest backup', [backup(1, { suspect: 'it differs' }), backup(2)], {}, 4, 'is suspect: it differs'],
  ['a date in the future', [backup(1), backup(-720, { isFutureDated: true })], {}, 0, 'a date in the future'],
  ['a job that has never worked', [], { failed: { backup: 'no ionice', test: undefined } }, 4, 'has failed: no ionice'],
  [
    'a test that has never run',
    [backup(1, { tested: null })],
    { failed: { backup: undefined, test: 'full' } },
    4,
    'has failed: full',
  ],
  ['one failed run', [backup(1)], { failed: { backup: 'no answer', test: undefined } }, 0, 'has failed: no answer'],
])('warns about %s', (_, backups, parts, exitCode, text) => {
  const status = withBackups(2, backups, copying, parts)
  expect(statusText(status, { colors: noColors, columns: 100 })).toContain(text)
  expect(status.exitCode).toBe(exitCode)
})

test.each([
  ['the last backup has found a member that differs', [backup(1, { differingMembers: ['node2'] })], 1],
  ['only an earlier one has', [backup(1), backup(2, { differingMembers: ['node2'] })], 0],
  [
    'another host has confirmed its data since',
    [backup(1, { host: 'node3', comparedWith: 'node2' }), backup(2, { differingMembers: ['node2'] })],
    0,
  ],
  ['that member has left', [backup(1, { differingMembers: ['node9'] })], 0],
])('the exit code if %s', (_, backups, exitCode) => {
  expect(withBackups(1000, backups).exitCode).toBe(exitCode)
})

test('backup: false is one line, and needs no attention', () => {
  const status = statusOf(reading({}, { cluster: cluster({ backup: false }) }))
  expect(status).toMatchObject({ exitCode: 0, backupsOff: true })
  expect(statusText(status, { colors: noColors, columns: 100 })).toContain('backup: false')
})

test('paths that leave no place for the default backups stay valid, and need attention', () => {
  const status = statusOf(reading({}, { cluster: cluster({ paths: { data: '/var/backups/etcd' } }) }))
  expect(status).toMatchObject({ exitCode: 4, warnings: [{ code: 'backup-not-set-up' }] })
  expect(status).not.toHaveProperty('backupsOff')
})
