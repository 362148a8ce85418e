import { expect, test } from 'vitest'

import { chooseUndo } from '#features/recovery/snapshot/undo.ts'
import type { HostFile } from '#observe/data/host-file.ts'

const fileOn = (host: string): HostFile => ({ host, path: '/var/lib/etcd/member/snap/db', sizeBytes: 4096 })

test.for([
  ['no write after the snapshot', 5, [5, 5], undefined, true],
  ['later writes', 5, [7, 7], 'node1', true],
  ['the leader has missed writes', 5, [5, 7], 'node2', true],
  ['a database is unreadable', 5, [undefined, 7], 'node2', false],
  ['the readable database has no later write', 5, [5, undefined], undefined, false],
  ['killed members have not saved their last writes', 5, [4, 4], undefined, false],
  ['no snapshot', undefined, [5, 7], 'node2', true],
  ['no snapshot, and no readable database', undefined, [undefined, undefined], 'node1', false],
] as const)('the data for the undo of a restore: %s', ([, snapshot, revisions, host, isNewest]) => {
  const copy = { of: fileOn('node1'), to: 'last.db', ...(snapshot !== undefined && { snapshot: 'first.db' }) }
  const databases = revisions.map((revision, index) => ({ file: fileOn(`node${index + 1}`), revision }))
  const undo = chooseUndo(copy, { snapshot, databases })
  expect([undo.download?.of.host, undo.isNewest]).toEqual([host, isNewest])
})
