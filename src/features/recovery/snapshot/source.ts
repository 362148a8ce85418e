import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import { momentOf, type Moment } from '#etcd/moment.ts'
import { snapshotToRestore, type SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { backupName, copiesIn, isLargeFile, readSnapshot, unpackedSnapshot, type Copies } from '#features/past/api.ts'
import type { Session } from '#session/session.ts'
import { type Data } from '../restore/data.ts'

export interface Source<Snapshot extends Data = Data> {
  /** The argument that selects it: the name of a backup, or the path of a file, which may be packed. */
  from: string
  /** `prepared`: a replay, or a copy of a backup. It is a file too, but the time of its data is known. */
  kind: 'file' | 'backup' | 'prepared'
  /** When the backup was saved, or the file was last written. */
  time?: string
  /** Names the unpacked file. */
  snapshot: Snapshot
}

/** The argument of `snapshot restore` and `snapshot test`. Without `file` and `name`, the command picks a backup. */
export interface Given {
  file?: (session: Session) => Promise<Source<SnapshotToRestore>>
  name?: string
  /** Takes the place of the hosts. */
  copies?: Copies
  moment?: Moment | undefined
}

export interface GivenOptions {
  latest?: true
  clusterId?: string
  skipHashCheck?: true
  at?: string
  revision?: string
  /** False after `--no-journal`. */
  journal?: boolean
}

/**
 * Refuses a small invalid file before `work` connects to the hosts. A large file is read later, in the session, which
 * can show the progress.
 */
export async function withGiven<T>(
  word: string | undefined,
  options: GivenOptions,
  work: (given: Given) => Promise<T>,
): Promise<T> {
  const moment = momentOf(options)
  if (moment !== undefined && (options.latest === true || options.journal === false))
    throw usageError(`--at and --revision cannot be used with ${options.latest === true ? '--latest' : '--no-journal'}`)
  const copies = word === undefined ? undefined : copiesIn(resolve(word))
  if (copies !== undefined) return work({ copies, moment })
  if ((word === undefined) === (options.latest !== true && moment === undefined))
    throw usageError('name a snapshot or a backup, or add --latest for the newest backup')
  if (word === undefined) return work({ moment })
  const name = backupName(word)
  if (name !== undefined && !existsSync(word)) return work({ name, moment })
  if (moment !== undefined)
    throw usageError(
      `${word} is no directory with copies of backups, so it has no journal for --at and --revision`,
      'leave it out to use the backups on the hosts, or name the directory into which copyWith copies',
    )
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
