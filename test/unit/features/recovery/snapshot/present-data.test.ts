import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, expect, test, vi } from 'vitest'

import { DeployError } from '#base/errors.ts'
import type { Restoration } from '#features/recovery/restore/recorded.ts'
import type { Situation } from '#features/recovery/restore/situation.ts'
import type { RestoreDecision } from '#features/recovery/snapshot/decide.ts'
import { keepPresent, savePresent } from '#features/recovery/snapshot/present-data.ts'
import { finishWithUndo } from '#features/recovery/snapshot/undo.ts'
import { findAppliedCopy, findFile, readPages } from '#observe/data/host-file.ts'
import { takeSnapshot } from '#snapshots/take.ts'
import { downloadFile } from '#transfer/download.ts'
import { cluster, reading } from '../../../observe/samples.ts'

vi.mock('#features/backups/api.ts')
vi.mock('#observe/data/host-file.ts')
vi.mock('#session/forget-former-members.ts', () => ({ forgetStopped: async () => [] }))
vi.mock('#snapshots/take.ts')
vi.mock('#transfer/download.ts')

afterEach(() => {
  vi.useRealTimers()
  vi.resetAllMocks()
})

const database = { host: 'node1', path: '/var/lib/etcd/member/snap/db', sizeBytes: 4096, inode: '7' }
const renamed = '/var/lib/etcd/member.2027-01-01T000000Z/snap/db'

/** Restores over a cluster that writes after its snapshot. Returns the last note, and the content of its file. */
async function undoAfterRestore(
  inodeAt: string,
  withLog?: typeof database,
): Promise<{ note: string; content: string }> {
  // Time passes only while the snapshot is saved.
  vi.useFakeTimers({ toFake: ['Date'] })
  vi.mocked(takeSnapshot).mockImplementation(async (_, file) => {
    writeFileSync(file, 'snapshot')
    vi.setSystemTime(Date.now() + 1)
    return { file } as Awaited<ReturnType<typeof takeSnapshot>>
  })
  vi.mocked(findFile).mockResolvedValue({ ...database, path: inodeAt })
  vi.mocked(findAppliedCopy).mockResolvedValue(withLog)
  vi.mocked(readPages).mockImplementation(async (_, data) => (data === withLog ? 9 : 'host' in data ? 7 : 5))

  const folder = mkdtempSync(join(tmpdir(), 'snapshots-'))
  const messages: string[] = []
  const session = {
    cluster: cluster(),
    state: { snapshotFolder: () => folder },
    connections: new Map([['node1', { kind: 'connected', host: {} }]]),
    signal: new AbortController().signal,
    emit: ({ message }: { message: string }) => messages.push(message),
  }
  const now = { session, observed: reading().observed, gone: [] } as unknown as Situation
  const decision = { present: { how: 'snapshot', databases: [database] } } as unknown as RestoreDecision
  const copy = await keepPresent(now, decision, await savePresent(now.session))
  await finishWithUndo(now, { copy } as Restoration, { request: 'other' })
  const note = messages.at(-1) ?? ''
  return { note, content: readFileSync(/--replace (\S+)$/.exec(note)?.[1] ?? '', 'utf8') }
}

test('the snapshot remains the undo if the download of the later writes fails', async () => {
  vi.mocked(downloadFile).mockRejectedValue(new DeployError({ message: 'the connection was lost' }))
  const undo = await undoAfterRestore(renamed)
  expect(undo).toEqual({ note: expect.stringContaining('may lack'), content: 'snapshot' })
  expect(downloadFile).toHaveBeenCalledOnce()
  expect(undo.note).not.toContain(vi.mocked(downloadFile).mock.lastCall?.[3])
})

test('the undo has the writes that were only in the log of a member', async () => {
  vi.mocked(downloadFile).mockRejectedValue(new DeployError({ message: 'the connection was lost' }))
  const withLog = { ...database, path: renamed.replace(/db$/, 'tmp-with-log.db'), inode: '8' }
  await undoAfterRestore(renamed, withLog)
  expect(findFile).toHaveBeenLastCalledWith(expect.anything(), withLog)
})

test('the database of the new cluster is no undo, even if it has got the inode of the old one', async () => {
  const undo = await undoAfterRestore(database.path)
  expect(undo).toEqual({ note: expect.stringContaining('may lack'), content: 'snapshot' })
  expect(downloadFile).not.toHaveBeenCalled()
})
