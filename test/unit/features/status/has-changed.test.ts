import { expect, test } from 'vitest'

import type { ClusterStatus, MemberStatus } from '#features/status/model.ts'
import { hasChanged } from '#features/status/watch.ts'
import { reading } from '../../observe/samples.ts'
import { statusOf } from './with-sections.ts'

const healthy = statusOf(reading())
const [member, ...others] = healthy.members as [MemberStatus, ...MemberStatus[]]
const withMember = (parts: Partial<MemberStatus>): ClusterStatus => ({
  ...healthy,
  members: [{ ...member, ...parts }, ...others],
})
const withWarning = (message: string): ClusterStatus => ({
  ...healthy,
  warnings: [{ host: 'node1', message, next: [], severity: 'note' as const }],
})
const withBackup = (ageSeconds: number): ClusterStatus => {
  const newest = { name: 'a', host: 'node1', time: '2026-12-23T00:00:00Z', ageSeconds }
  const due = { backupDue: false, copyDue: false, testDue: false }
  return { ...healthy, backups: { newest, copied: null, tested: null, everySeconds: 3600, testSeconds: null, ...due } }
}

test.each<[string, ClusterStatus, ClusterStatus]>([
  ['time and revision', healthy, { ...healthy, time: '2030-01-01T00:00:00Z', revision: 99 }],
  ['sizes, indexes, uptime', healthy, withMember({ db: null, raft: null, upSeconds: 9 })],
  ['the age of the newest backup', withBackup(1), withBackup(9)],
  ['a number in a sentence', withWarning('its clock is 3.1 s ahead'), withWarning('its clock is 3.2 s ahead')],
])('%s: unchanged', (_, before, after) => {
  expect(hasChanged(before, after)).toBe(false)
})

test.each<[string, ClusterStatus]>([
  ['a member that is down', withMember({ health: 'unreachable' })],
  ['another leader', withMember({ role: member.role === 'leader' ? 'voter' : 'leader' })],
  ['a new version', withMember({ version: '3.7.5' })],
  ['an alarm', withMember({ alarms: [{ kind: 'NOSPACE', message: 'full', next: [] }] })],
  ['an election', { ...healthy, raftTerm: (healthy.raftTerm ?? 0) + 1 }],
  [
    'drift',
    { ...healthy, drift: { ...healthy.drift, refused: [{ code: 'refused', host: null, message: 'no', next: [] }] } },
  ],
  ['a warning', withWarning('something')],
])('%s: changed', (_, after) => {
  expect(hasChanged(healthy, after)).toBe(true)
  expect(hasChanged(after, healthy)).toBe(true)
})
