import { expect, test } from 'vitest'

import type { LockFacts } from '#features/recovery/locks/facts.ts'
import { decideRestore, type RestoreFacts } from '#features/recovery/snapshot/decide.ts'
import type { RestoreSource } from '#features/recovery/snapshot/source.ts'
import { cluster, reading } from '../../../observe/samples.ts'

const database = { host: 'node1', path: '/var/lib/etcd/member/snap/db', sizeBytes: 4096 }
const file = { kind: 'file', snapshot: { file: 'old.db' } } as RestoreSource
const largeBackup = { kind: 'backup', snapshot: { onHost: database } } as RestoreSource
const stopped = { observed: { hosts: new Map() }, databases: [] }
const usual: RestoreFacts = {
  cluster: cluster(),
  observed: reading().observed,
  survivors: ['node1'],
  source: file,
  locks: { earlier: {} } as LockFacts,
  flags: {},
  databases: [database],
  hasDeletedData: false,
  earlierCopy: undefined,
}

test.each<[string, Partial<RestoreFacts>, object]>([
  ['a file replaces a serving cluster', {}, { how: 'snapshot', databases: [database] }],
  ['the user wants no snapshot', { flags: { snapshot: false } }, { how: 'only renamed' }],
  ['the user wants a backup', { flags: { useBackup: true } }, { how: 'backup on the hosts' }],
  ['a large backup is restored', { source: largeBackup, flags: { useBackup: true } }, { how: 'later download' }],
  ['a member runs on deleted files', { source: largeBackup, hasDeletedData: true }, { how: 'snapshot', databases: [] }],
  ['no member answers', stopped, { how: 'cannot be saved' }],
  ['no host has data', { ...stopped, survivors: [] }, { how: 'only renamed' }],
  [
    'an earlier run has stopped the members',
    { ...stopped, earlierCopy: { of: database, to: 'a.db' } },
    { how: 'as planned earlier' },
  ],
])('how the present data is kept if %s', (_, facts, keeping) => {
  expect(decideRestore({ ...usual, ...facts }).present).toMatchObject(keeping)
})
