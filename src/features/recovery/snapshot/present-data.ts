import { join } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { readDatabasesOn, type HostFile } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { isLeader } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { backUpOnHosts, snapshotName, namingUseBackup } from '#session/operation/snapshot-before.ts'
import type { Session } from '#session/session.ts'
import { takeSnapshot } from '#snapshots/take.ts'
import type { Copy } from '../on-hosts/keep-copy.ts'
import type { Situation } from '../restore/situation.ts'
import type { RestoreDecision } from './decide.ts'
import { reportUndo, undoOnHostsText } from './undo.ts'

/**
 * The databases of the members that answer, the newest first. The leader counts as the newest, as it is stopped last.
 */
export async function servingDatabases({ session, observed }: Situation): Promise<HostFile[]> {
  const hosts = reachedHosts(observed)
    .flatMap(([host, hostState]) =>
      hostState.etcd?.status === undefined ? [] : [{ host, leads: isLeader(hostState), ...hostState.etcd.status }],
    )
    .toSorted((a, b) => Number(b.leads) - Number(a.leads) || Number(b.revision - a.revision))
    .map(({ host }) => host)
  // A host that fails here must not keep the cluster from being restored.
  return (await unlessFailing(session, readDatabasesOn(session, hosts))) ?? []
}

/**
 * Keeps the data of the cluster that a restore replaces, so that the restore can be undone. `present.how` says in which
 * way. `snapshot` is the result of `savePresent`. Returns the database to download after the restore, if any.
 */
export async function keepPresent(
  { session, observed }: Situation,
  { present, source }: RestoreDecision,
  snapshot: string | undefined,
): Promise<Copy | undefined> {
  const { emit } = session
  switch (present.how) {
    case 'snapshot': {
      if (snapshot === undefined) return undefined
      const copy = plannedCopy(session, present.databases)
      if (copy === undefined) reportUndo(session, snapshot, { isComplete: false })
      else emit({ type: 'note', message: `the data that was counted above is saved in ${snapshot}` })
      return copy && { ...copy, snapshot }
    }
    case 'backup on the hosts': {
      // If the restored data comes from a backup, save a plain snapshot instead of a new backup. That could push out
      // the source, or take its place in a repeated `--latest`.
      const before = { of: session, ...(source.kind !== 'file' && { hasNoBackups: true as const }) }
      emit({ type: 'note', message: undoOnHostsText(await backUpOnHosts(before, observed)) })
      return undefined
    }
    case 'later download':
      return plannedCopy(session, present.databases)
    case 'as planned earlier':
      return present.copy
    case 'cannot be saved':
    case 'only renamed':
      return undefined
  }
}

/** Plans the download of the first of these databases. The others may turn out to be newer. */
export function plannedCopy(session: Session, [of, ...others]: readonly HostFile[]): Copy | undefined {
  return of && { of, others, to: newPath(session) }
}

function newPath({ cluster, state }: Session): string {
  return join(state.snapshotFolder(), snapshotName(cluster))
}

/** Saves a snapshot of the present data, and returns its path. The cluster may be too damaged for that. */
export async function savePresent(session: Session): Promise<string | undefined> {
  const { emit, signal } = session
  try {
    return (await takeSnapshot({ ...session, emit: namingUseBackup(emit) }, newPath(session))).file
  } catch (error) {
    if (!(error instanceof DeployError) || signal.aborted) throw error
    emit({ type: 'warning', message: `no snapshot of the present data was saved: ${error.message}` })
    return undefined
  }
}
