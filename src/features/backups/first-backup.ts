import { basename } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { connectedHosts, saveJournal } from '#features/journal/api.ts'
import type { RestoreRequest } from '#features/past/api.ts'
import type { NodeName } from '#inventory/model.ts'
import { patienceS } from '#observe/disk/unless-hanging.ts'
import type { Session } from '#session/session.ts'
import { saveInTurn } from '#snapshots/in-turn.ts'
import { saveOn } from './now.ts'

/** How a restore has chosen its data. `from` is the name of the backup, or a file that is named after it. */
export interface RestoredBy {
  request: RestoreRequest
  from?: string
}

/**
 * Saves the first backup of a restored cluster. Until then, its journal (the saved log of writes) has no backup to be
 * replayed onto, and the loss of all hosts would lose every write since the restore.
 */
export function backUpAfterRestore(session: Session, { request, from = '' }: RestoredBy): Promise<void> {
  const sourceTime = /\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ/.exec(basename(from)) ?? []
  return saveOrWarn(session, 'the restored cluster may have no backup or copy yet', async (host) => {
    // Start the journals of the other hosts first. A host without a backup starts its journal at the current revision.
    // If it started after the backup, only the first host would have the revisions in between, and the loss of that
    // host would make all later journals useless.
    const others = connectedHosts(session).filter((name) => name !== host)
    if (host === session.cluster.nodes[0]?.name) await saveJournal(session, others, patienceS.brief)
    await saveOn(session, host, { waitS: patienceS.brief, restoreDescription: [request, ...sourceTime].join(' ') })
  })
}

/** etcd cannot read the backups of a higher minor version, and so cannot use the journal that continues them. */
export function backUpAfterDowngrade(session: Session): Promise<void> {
  const risk = `there may be no backup yet that etcd ${session.cluster.version} can restore`
  return saveOrWarn(session, risk, (host) => saveOn(session, host, { waitS: patienceS.full }))
}

/** The restore or downgrade has already succeeded, so a failure or Ctrl-C here is only a warning. */
async function saveOrWarn(session: Session, risk: string, save: (host: NodeName) => Promise<unknown>): Promise<void> {
  const { cluster, emit, signal } = session
  // Prefer the first host, because its journal job is the first to run. A fault that two hosts have is probably on all.
  const [host, ...others] = cluster.nodes.slice(0, 2).map(({ name }) => name)
  if (cluster.backup === undefined || host === undefined) return
  try {
    await saveInTurn(session, [host, ...others], save)
  } catch (error) {
    if (!signal.aborted && !(error instanceof DeployError)) throw error
    const { message, answered, next } = error instanceof DeployError && !signal.aborted ? error : interrupted()
    emit({
      type: 'warning',
      code: 'backup-failed',
      host: (error instanceof DeployError ? error.host : undefined) ?? host,
      message: `${risk}: ${message}${answered ? `: ${answered}` : ''}`,
      next: [...next, `then save a backup: ${suggest`backup now`}`],
    })
  }
}

function interrupted(): DeployError {
  return new DeployError({
    message: 'the wait for its first backup was interrupted',
    next: `see whether the host has finished it: ${suggest`backup list`}`,
  })
}
