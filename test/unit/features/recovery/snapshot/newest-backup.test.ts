import { expect, test } from 'vitest'

import type { BackupJson } from '#features/past/backups/backup-model.ts'
import { newestGoodBackup } from '#features/past/newest-backup.ts'
import { backupAt } from '../../backups/samples.ts'

function backup(clusterId: string, day: number, suspect: string | null = null): BackupJson {
  return backupAt(`2026-12-${day}T00:00:00Z`, { clusterId, revision: day, suspect })
}

test('a suspect backup is skipped, and the user must name one if all are suspect', () => {
  expect(newestGoodBackup([backup('a', 23, 'it differs'), backup('a', 22)], undefined).revision).toBe(22)
  expect(() => newestGoodBackup([backup('a', 23, 'it differs')], undefined)).toThrow(
    expect.objectContaining({ exitCode: 3 }),
  )
})

test('one cluster needs no choice', () => {
  expect(newestGoodBackup([backup('a', 23), backup('a', 22)], undefined).revision).toBe(23)
})

test('with backups of several clusters the user chooses, because the newest may be of an empty one', () => {
  const both = [backup('b', 23), backup('a', 22), backup('a', 21)]
  expect(() => newestGoodBackup(both, undefined)).toThrow(expect.objectContaining({ exitCode: 2 }))
  expect(() => newestGoodBackup(both, 'c')).toThrow(/no backup of a cluster with the ID c/)
  expect(newestGoodBackup(both, 'A').revision).toBe(22)
})

test('without a backup, it refuses', () => {
  expect(() => newestGoodBackup([], undefined)).toThrow(expect.objectContaining({ exitCode: 3 }))
})
