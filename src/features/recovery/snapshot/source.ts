import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import { momentOf, type Moment } from '#etcd/moment.ts'
import { snapshotToRestore, type SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import {
  backupName,
  copiesIn,
  isLargeFile,
  readSnapshot,
  refuseUnusableCopies,
  unpackedSnapshot,
  type Copies,
} from '#features/past/api.ts'
import type { Session } from '#session/session.ts'
import { type Data } from '../restore/data.ts'

export interface RestoreSource<Snapshot extends Data = Data> {
  /** The argument that selects it: the name of a backup, or the path of a file, which may be packed. */
  from: string
  /** `prepared` is a local file with data of a known time: a copied backup, or a backup with later writes replayed. */
  kind: 'file' | 'backup' | 'prepared'
  /** When the backup was saved, or the file was last written. */
  time?: string
  /** For a backup that this run has chosen: one line on where the data comes from, and how new it is. */
  description?: string
  /** The data. Its path is that of the unpacked file. */
  snapshot: Snapshot
}

/** The data, unless it stays on a host. */
export function onController({ snapshot }: RestoreSource): SnapshotToRestore | undefined {
  return 'onHost' in snapshot ? undefined : snapshot
}

/** The argument of `snapshot restore` and `snapshot test`. Without `file` and `name`, the command picks a backup. */
export interface SourceArgument {
  file?: (session: Session) => Promise<RestoreSource<SnapshotToRestore>>
  name?: string
  /** A local directory with copies of backups, which is searched instead of the hosts. */
  copies?: Copies
  moment?: Moment | undefined
}

export interface SourceOptions {
  latest?: true
  clusterId?: string
  skipHashCheck?: true
  at?: string
  revision?: string
  /** False after `--no-journal`. */
  journal?: boolean
}

/**
 * Interprets the command's argument, `word`, as a directory of copies, a backup's name or a file, and passes the result
 * to `work`. A small invalid file is refused before `work` connects to the hosts. A large file is read later, in the
 * session, which can show the progress.
 */
export async function withSourceArgument<T>(
  word: string | undefined,
  options: SourceOptions,
  work: (sourceArgs: SourceArgument) => Promise<T>,
): Promise<T> {
  const moment = momentOf(options)
  if (moment !== undefined && (options.latest === true || options.journal === false))
    throw usageError(`--at and --revision cannot be used with ${options.latest === true ? '--latest' : '--no-journal'}`)
  const copies = word === undefined ? undefined : copiesIn(resolve(word))
  if (copies !== undefined) return work({ copies, moment })
  if (word !== undefined) refuseUnusableCopies(resolve(word))
  // Exactly one of the two must select the data: the argument, or an option (`--latest`, `--at`, `--revision`).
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
