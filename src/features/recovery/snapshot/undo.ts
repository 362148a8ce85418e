import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { storedRevision } from '#etcd/snapshot/locks.ts'
import type { RestoredBy } from '#features/backups/api.ts'
import { findAppliedCopy, findFile, readPages, type HostFile } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import type { Session } from '#session/session.ts'
import { onThisController, type Copy } from '../on-hosts/keep-copy.ts'
import type { Restoration } from '../restore/recorded.ts'
import { finishOnController } from '../restore/report.ts'
import type { Situation } from '../restore/situation.ts'

/**
 * Finishes a restore, and prints the command that undoes it. The old cluster has served between its snapshot and its
 * stop, for example while the question was open. If it took writes then, the undo needs one of its renamed databases,
 * which is downloaded. Returns the problems of the dead hosts.
 */
export async function finishWithUndo(situation: Situation, recorded: Restoration, by: RestoredBy): Promise<Problem[]> {
  const { session } = situation
  // The recorded plan for the undo: the old members' databases, a snapshot if one was saved, and the download's path.
  const copy = recorded.copy && onThisController(session, recorded.copy)
  const { download, isNewest } =
    copy === undefined ? nothingToUndo : chooseUndo(copy, await readRevisions(session, copy))
  const { saved, ofGone } = await finishOnController(situation, download, by)
  const file = saved ?? copy?.snapshot
  if (file !== undefined) reportUndo(session, file, { isComplete: isNewest && saved === download?.to })
  return ofGone
}

export function reportUndo({ emit }: Session, file: string, { isComplete }: { isComplete: boolean }): void {
  const undo = isComplete ? undoText(file) : partialUndoText(file)
  emit({ type: 'note', message: `snapshot saved: ${file}; ${undo}` })
}

/** For `--use-backup`. Without a backup, a host keeps a plain snapshot. */
export function undoOnHostsText(backup: string | undefined): string {
  return backup === undefined
    ? `copy that snapshot to a FILE here if you need it; ${partialUndoText('FILE')}`
    : `the backup is saved, but ${partialUndoText(backup)}`
}

/** For a snapshot or a backup from before the members stopped. */
function partialUndoText(source: string): string {
  return `it may lack the last writes of the old cluster; ${undoText(source)}`
}

function undoText(source: string): string {
  return `to undo the restore: ${suggest`snapshot restore --replace ${source}`}`
}

/** Undefined stands for a revision that could not be read. */
interface Revisions {
  snapshot: number | undefined
  databases: { file: HostFile; revision: number | undefined }[]
}

interface Undo {
  /** Undefined if the snapshot is the best data. */
  download: Copy | undefined
  /** No old member has later writes than this data. */
  isNewest: boolean
}

const nothingToUndo: Undo = { download: undefined, isNewest: false }

/** Chooses between the snapshot and the newest database of the old cluster, by revision. */
export function chooseUndo(copy: Copy, { snapshot = 0, databases }: Revisions): Undo {
  const [newest] = databases.toSorted((a, b) => (b.revision ?? 0) - (a.revision ?? 0))
  const { file = copy.of, revision = 0 } = newest ?? {}
  return {
    download: copy.snapshot === undefined || revision > snapshot ? { ...copy, of: file } : undefined,
    isNewest: revision >= snapshot && databases.every((each) => each.revision !== undefined),
  }
}

async function readRevisions(session: Session, { of, others = [], snapshot }: Copy): Promise<Revisions> {
  const unlessAborted = <T>(reading: Promise<T>): Promise<T | undefined> =>
    unlessFailing(session, reading).catch((error: unknown) => {
      // Swallow an interruption: its advice is to repeat the command, which would restore again.
      if (!session.signal.aborted) throw error
      return undefined
    })
  const databases = [of, ...others].map(async (file) => ({
    file,
    revision: await unlessAborted(readRenamedRevision(session, file)),
  }))
  // If a member's last writes were only in its log, a copy of its database has them.
  const copies = [of, ...others].map(async (database) => {
    const file = await unlessAborted(findAppliedCopy(session, database))
    return file && { file, revision: await unlessAborted(readPages(session, file, storedRevision)) }
  })
  return {
    databases: (await Promise.all([...databases, ...copies])).filter((each) => each !== undefined),
    snapshot:
      snapshot === undefined ? undefined : await unlessAborted(readPages(session, { file: snapshot }, storedRevision)),
  }
}

async function readRenamedRevision(session: Session, database: HostFile): Promise<number | undefined> {
  if (session.connections.get(database.host)?.kind !== 'connected') return undefined
  const currentFile = await findFile(session, database)
  // The file is found by its inode. At the old path it must be the new cluster's database, which can get that inode
  // after a defragmentation has freed it.
  return currentFile === undefined || currentFile.path === database.path
    ? undefined
    : readPages(session, currentFile, storedRevision)
}
