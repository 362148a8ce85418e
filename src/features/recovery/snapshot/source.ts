import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'

import { usageError } from '../../../base/errors.ts'
import { snapshotToRestore, type SnapshotToRestore } from '../../../etcd/snapshot/snapshot-status.ts'
import type { Session } from '../../../session/session.ts'
import { unpackedSnapshot } from '../../backups/api.ts'
import { isLargeFile, readSnapshot, type Data } from '../restore/data.ts'

export interface Source<Snapshot extends Data = Data> {
  /** The argument that selects it: the name of a backup, or the path of a file, which may be packed. */
  from: string
  kind: 'file' | 'backup'
  /** When the backup was saved, or the file was last written. */
  time?: string
  /** Names the unpacked file. */
  snapshot: Snapshot
}

/** The argument of `snapshot restore` and `snapshot test`. With neither field, it means the newest backup. */
export interface Given {
  file?: (session: Session) => Promise<Source<SnapshotToRestore>>
  name?: string
}

/** Refuses a small, invalid file before `work` connects to the hosts. A large one is read in the session, which shows the progress. */
export async function withGiven<T>(
  word: string | undefined,
  options: { latest?: true; skipHashCheck?: true },
  work: (given: Given) => Promise<T>,
): Promise<T> {
  if ((word === undefined) === (options.latest !== true))
    throw usageError('name a snapshot or a backup, or add --latest for the newest backup')
  if (word === undefined) return work({})
  const name = backupName(word)
  if (name !== undefined && !existsSync(word)) return work({ name })
  const { path, remove } = await unpackedSnapshot(word)
  try {
    const small = isLargeFile(path) ? undefined : await snapshotToRestore(path, options)
    const about = { from: resolve(word), kind: 'file', time: statSync(word).mtime.toISOString() } as const
    return await work({
      file: async (session) => ({ ...about, snapshot: small ?? (await readSnapshot(session, path, options)) }),
    })
  } finally {
    await remove()
  }
}

/** The names of backups begin with their time. */
function backupName(word: string): string | undefined {
  return /^\d{4}-\d\d-\d\dT[^/]+$/.test(word) ? word.replace(/\.db$/, '') : undefined
}
