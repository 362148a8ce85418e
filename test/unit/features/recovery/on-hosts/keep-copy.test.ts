import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { onThisController } from '#features/recovery/on-hosts/keep-copy.ts'
import type { StoredState } from '#state/state.ts'

test('the copy of a restore that a colleague has begun is saved here, and counts only on a snapshot that is here', () => {
  const folder = mkdtempSync(join(tmpdir(), 'snapshots-'))
  const session = { state: { snapshotFolder: () => folder } as StoredState }
  const of = { host: 'node1', path: '/var/lib/etcd/member/snap/db', sizeBytes: 4096, inode: '7' }
  const recorded = { of, to: '/home/ann/snapshots/last.db', snapshot: '/home/ann/snapshots/first.db' }
  const [to, snapshot] = [join(folder, 'last.db'), join(folder, 'first.db')]
  expect(onThisController(session, recorded)).toStrictEqual({ of, to })
  writeFileSync(snapshot, '')
  expect(onThisController(session, recorded)).toStrictEqual({ of, to, snapshot })
})
