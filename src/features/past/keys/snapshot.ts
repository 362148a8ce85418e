import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { resolve } from 'node:path'

import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task, type OnProgress } from '#engine/task.ts'
import { bytesOf } from '#etcd/snapshot/file-bytes.ts'
import { runJob } from '#etcd/snapshot/run-job.ts'
import { compactedRevision } from '#etcd/snapshot/snapshot-contents.ts'
import { withSnapshotFile } from '#etcd/snapshot/snapshot-file.ts'
import { snapshotStatus, type ReadOptions } from '#etcd/snapshot/snapshot-status.ts'
import { spoolChanges } from '#etcd/snapshot/spool-range.ts'
import type { Session } from '#session/session.ts'
import { reservePartFile } from '#transfer/part-files.ts'
import type { BackupJson } from '../backups/backup-model.ts'
import { backupName } from '../backups/backup-name.ts'
import { fetchBackup } from '../backups/fetch-backup.ts'
import { findBackup, refuseMissingFile } from '../backups/read-backups.ts'
import { unpackedSnapshot } from '../backups/unpack.ts'
import type { Past, WantedPast } from './model.ts'
import { memberIdsIn } from './origin.ts'
import type { KeysToSpool } from './spools.ts'

/** The user has named a snapshot with `--from`, and possibly a revision in it. */
type FromOption = Extract<WantedPast, { kind: 'from' }>

/** The snapshot has no state of the wanted revision. */
export class NotInSnapshot extends DeployError {}

/** Whether `--from` names a local file instead of a backup on the hosts. */
export function isFile({ from }: FromOption): boolean {
  return existsSync(from) || backupName(from) === undefined
}

/** Reads the wanted keys from the local file or the backup that `--from` names, into a temporary file (a spool). */
export async function readFrom(session: Session, wanted: FromOption, keys: KeysToSpool): Promise<Past> {
  if (isFile(wanted))
    return task(session.emit, { id: 'file', what: `read ${wanted.from}` }, (onProgress) =>
      readFile(wanted, keys, { onProgress, signal: session.signal }),
    )
  refuseMissingFile(session.cluster, wanted.from)
  const backup = await findBackup(session, wanted.from)
  if (backup.suspect !== null)
    session.emit({ type: 'warning', host: backup.host, message: `${backup.name} is suspect: ${backup.suspect}` })
  return readBackup(session, backup, wanted.revision, keys)
}

/** Reads the keys from a local snapshot, which may be compressed. */
export async function readFile(
  { from, revision, skipHashCheck }: FromOption,
  keys: KeysToSpool,
  options: { onProgress: OnProgress; signal?: AbortSignal },
): Promise<Past> {
  const { path, remove } = await unpackedSnapshot(from)
  try {
    const source = { kind: 'file', name: resolve(from), revision } as const
    return await readSnapshot(path, source, keys, { ...options, skipHashCheck })
  } finally {
    await remove()
  }
}

/** Downloads a backup to a temporary file, and reads the keys at `revision`, by default the backup's newest. */
export async function readBackup(
  session: Session,
  backup: BackupJson,
  revision: number | undefined,
  keys: KeysToSpool,
): Promise<Past> {
  const { path } = await reservePartFile(session.state.snapshotFolder(), 'keys.db', false)
  try {
    await fetchBackup(session, backup, path)
    const source = { kind: 'backup', name: backup.name, revision } as const
    return await task(session.emit, { id: 'backup', what: `read ${backup.name}` }, (onProgress) =>
      readSnapshot(path, source, keys, { onProgress, signal: session.signal }),
    )
  } finally {
    await rm(path, { force: true })
  }
}

/**
 * Reads the keys at a revision from a snapshot file, which has the history since its last compaction. For the keys in
 * the range `traced`, the earlier values are kept too.
 */
async function readSnapshot(
  path: string,
  source: { kind: 'file' | 'backup'; name: string; revision: number | undefined },
  { range, pattern, traced, newSpool }: KeysToSpool,
  options: ReadOptions,
): Promise<Past> {
  const { revision: lastChange, totalSizeBytes: sizeBytes } = await snapshotStatus(path, {
    ...options,
    countsKeys: false,
  })
  return withSnapshotFile(path, async ({ descriptor }) => {
    const oldest = Math.max(1, compactedRevision(bytesOf(descriptor), sizeBytes))
    // The last stored change can be older than the compaction, because compacting also removes deletions.
    const newest = Math.max(oldest, lastChange)
    const { name, revision = newest } = source
    if (revision < oldest || revision > newest)
      throw new NotInSnapshot({
        code: 'moment-not-restorable',
        message: `${name} has the revisions ${oldest} to ${newest}, but not ${revision}`,
        next: `choose one of these, or another backup: ${suggest`backup list`}`,
        exitCode: exitCode.refused,
      })
    const spool = newSpool(traced)
    await runJob(
      'range',
      { descriptor, sizeBytes, range: { range, pattern, revision } },
      { signal: options.signal, onReport: (report) => 'changes' in report && spoolChanges(spool, report.changes) },
    )
    return {
      source: { ...source, revision, knownAt: null },
      spool,
      memberIds: memberIdsIn(bytesOf(descriptor), sizeBytes),
    }
  })
}
