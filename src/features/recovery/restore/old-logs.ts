import { DeployError } from '#base/errors.ts'
import { findFile, type HostFile } from '#observe/data/host-file.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { removeOverruled, withLogApplied, type CompleteDatabase } from '../recover/apply-log.ts'

/**
 * A restore reads the users, the last changes of locks and the data for an undo from the renamed `databases` of the old
 * cluster. A leader that was stopped has stored every acknowledged write. Without one, they may be only in the logs, so
 * this applies those to copies, which these readers find. A failure only warns, as the cluster is down meanwhile.
 */
export async function applyOldLogs(session: Session, databases: readonly HostFile[]): Promise<void> {
  const reachable = databases.filter(({ host }) => session.connections.get(host)?.kind === 'connected')
  if (reachable.length === 0) return
  await withLocks(session, async (locked) => {
    const results = await Promise.all(reachable.map((database) => applyIfRenamed(locked, database)))
    const applied = results.filter((each) => each !== undefined)
    for (const { host, doubt } of applied)
      if (doubt !== undefined) session.emit({ type: 'warning', host, message: `the old member's data: ${doubt}` })
    await removeOverruled(locked, applied)
  })
}

/** Returns undefined if the database is gone. */
async function applyIfRenamed(session: Session, database: HostFile): Promise<CompleteDatabase | undefined> {
  try {
    const renamed = await findFile(session, database)
    // At the old path, it is a database of the new cluster that has got the same inode.
    return renamed === undefined || renamed.path === database.path ? undefined : await withLogApplied(session, renamed)
  } catch (error) {
    if (session.signal.aborted || !(error instanceof DeployError)) throw error
    return { ...database, doubt: `its log may have later writes, but was not read (${error.message})` }
  }
}
