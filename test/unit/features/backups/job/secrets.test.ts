import { expect, test } from 'vitest'

import { jobLayoutOf } from '#features/backups/job/layout.ts'
import { removeBackupTimer } from '#features/backups/job/steps.ts'
import type { ObservedFile } from '#observe/state.ts'
import { cluster, host } from '../../../observe/samples.ts'

const of = cluster({
  backup: { every: '6h', copyWith: ['cp', '{file}', '{secrets}/pw'], secrets: { pw: { env: 'PW' } } },
})
const at = jobLayoutOf(of)
const secret = `${at.secrets}/pw`
const file: ObservedFile = { type: 'file', mode: 0o600, owner: 'root', group: 'root', size: 1, modifiedS: 0 }

function removed(paths: string[], keepsSecrets: boolean): string[] {
  const on = host(of, 'node1', { files: new Map(paths.map((path) => [path, file])) })
  const desired = {
    cluster: of,
    formation: { kind: 'bootstrap', token: '' } as const,
    members: new Map(),
    keepsSecrets,
  }
  const changes = removeBackupTimer.next(desired, { hosts: new Map([['node1', on]]) })
  return changes
    .flatMap(({ script }) => script.args ?? [])
    .flatMap((arg) => arg.split(' '))
    .filter(Boolean)
}

test('a restore removes the job, and keeps its secrets', () => {
  // The directory of the job is removed only if it is empty.
  expect(removed([at.job, secret], true)).toEqual([at.cache, at.dir, at.job])
  expect(removed([secret], true)).toEqual([])
})

test('down removes the secrets, also those that an interrupted restore has left', () => {
  expect(removed([at.job, secret], false)).toContain(at.secrets)
  expect(removed([secret], false)).toContain(at.secrets)
})
