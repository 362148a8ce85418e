import { suggest } from '#base/suggest.ts'
import { endRecord, type LocatedRecord } from '#engine/located-record.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { endMembers } from '#features/cluster/api.ts'
import { hasQuorum } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { hasSamePeerAddress } from '#pki/state.ts'
import { recordRemovedHosts } from '#session/left-hosts.ts'
import { contextOf, type Session } from '#session/session.ts'
import { warnOfUnfinished } from '#session/stages/run-stages.ts'
import { withLocks } from '#session/with-locks.ts'
import type { LockContext } from '../locks/context.ts'
import { withFinalLocks } from '../locks/remove.ts'
import { awaitVault } from '../locks/vault.ts'
import { findSource } from '../on-hosts/find-source.ts'
import { removeUploadsUnderLock } from '../on-hosts/upload.ts'
import { recoverName } from '../operation-names.ts'
import type { Prepared } from '../prepare/ahead.ts'
import { userProblems } from '../users/settle.ts'
import { snapshotToUpload } from './data.ts'
import { deadNodesOf, namesOf } from './members.ts'
import { checkStillStopped } from './old-cluster.ts'
import { applyOldLogs } from './old-logs.ts'
import { hostsWithFittingFiles } from './older-pki.ts'
import type { RestoreOptions } from './options.ts'
import { proveWrites } from './prove-writes.ts'
import { restorationOf } from './recorded.ts'
import type { Situation } from './situation.ts'
import { endAbandoned } from './start-over.ts'
import { deliverOrWarn, startNewCluster } from './start.ts'
import { leaveUrgentTasks } from './tasks.ts'

export interface NewData {
  /** The source, if it is a file on the controller that this run has read already. */
  snapshot?: SnapshotToRestore | undefined
  /** The data that this run has built beside the old data. */
  prepared?: Prepared | undefined
  locks: LockContext
}

/**
 * Replaces the old cluster by one with the recorded data, and returns the state of its hosts. A resumed run calls this
 * too: each step skips what is done.
 */
export async function swapAndStart(
  situation: Situation,
  record: LocatedRecord,
  { snapshot, prepared, locks: { readLocks } }: NewData,
  options: RestoreOptions,
): Promise<ObservedState> {
  const { session } = situation
  const recorded = restorationOf(record.operation)
  const warnAndRethrow = async (error: unknown): Promise<never> => {
    if (!session.signal.aborted) await warnOfUnfinished(session)
    throw error
  }
  session.emit({ type: 'operation-step', operation: record.operation.name, step: 'run' })

  // Make sure that the source is still there: the backup job may have deleted it while the user was asked.
  const { onHost } = recorded
  const upload = onHost === undefined ? await snapshotToUpload(session, record.operation, snapshot) : undefined
  if (onHost !== undefined && !situation.hasEnded && prepared === undefined)
    await findSource(session, onHost, recorded).catch(warnAndRethrow)

  // Stop all members, then rename their data. With these renames, the old data is given up.
  const endWarning = warnOfOutageAtInterruption(session, record)
  const afterShutdown = await giveUpOldCluster(situation, record).catch(warnAndRethrow)

  // Members that had no leader may have their last writes only in their logs. `recover` has applied these already.
  if (record.operation.name !== recoverName && !hasQuorum(session.cluster, situation.observed))
    await applyOldLogs(session, recorded.oldUsers?.databases ?? []).catch(warnAndRethrow)

  // Record which of the clients' locks were still held at the end, as all members need the same data.
  await awaitVault(session, recorded).catch(warnAndRethrow)
  const finalRecord = await withFinalLocks(session, record, readLocks).catch(warnAndRethrow)

  // Move the new data into place, and start the members.
  const start = { record: finalRecord, upload, prepared, readLocks, afterShutdown }
  const { observed, users } = await startNewCluster(situation, start, options)
  endWarning()

  // Try a write, and end the record. It ends even after a rejected write, as it would block the repair.
  const userWarnings = await userProblems(session, restorationOf(finalRecord.operation), users, observed)
  const writeError = await withLocks(session, async (locked) => {
    // In a restore through one member, the snapshot's alarms were cleared when that member started.
    const error = await proveWrites(locked, observed, upload === undefined ? 0 : upload.alarms)
    await removeUploadsUnderLock(locked)
    if (finalRecord.stays !== true) await endRecord(finalRecord, contextOf(locked))
    return error
  })
  await session.keptLocks?.end()
  // Dead hosts get no certificates of clients: they leave `deliver.to` with their nodes.
  const deadNames = namesOf(deadNodesOf(situation.fullSession.cluster, situation.gone))
  const deliveries = session.cluster.deliveries?.filter(({ machine }) => !deadNames.includes(machine.name))
  await deliverOrWarn({ ...session, cluster: { ...session.cluster, ...(deliveries && { deliveries }) } }, options)
  leaveUrgentTasks(session, userWarnings)
  if (writeError !== undefined) throw writeError
  return observed
}

/**
 * Stops and disables all members, then renames `member` to `member.DATE` on each host, and then records the end of the
 * cluster in `pki/`. A crash in between, also between the renames of the data and of a separate WAL directory, leaves
 * the record, and the old data under one of the two names; `restoreState` tells what the next run does then. Once `pki/`
 * has the end, this does nothing more, so that a resumed run cannot shut down the new cluster. Returns the state of the
 * hosts if it has ended the old cluster.
 */
async function giveUpOldCluster(
  { session, observed }: Situation,
  { operation }: LocatedRecord,
): Promise<ObservedState | undefined> {
  const { clusterId, gone, onHost, survivors } = restorationOf(operation)
  const store = await session.state.openPki()
  if (clusterId === undefined || store?.records.formed?.clusterId !== clusterId) {
    // An interrupted attempt at the new cluster may still list a host that has died since.
    if (gone.length > 0 && onHost === undefined) await endAbandoned(session, gone)
    // A host that has died since still has its keys and its renamed data.
    const lost = gone.filter((member) => !session.cluster.nodes.some((node) => hasSamePeerAddress(node, member)))
    // `endAbandoned` may have changed `pki/`, so it is read again.
    if (clusterId !== undefined && lost.length > 0)
      await (await session.state.openPki())?.records.rememberLost(clusterId, lost)
    return undefined
  }
  const afterShutdown = await endMembers(session, clusterId, {
    isRestoring: true,
    keepsUnitOn: await hostsWithFittingFiles(session.cluster, observed, store),
    moreProblems: (current) => (operation.name === recoverName ? checkStillStopped(current, survivors) : []),
  })
  // Also remember the hosts whose members were removed with etcd's own tools, as `gone` lists only dead members.
  if (hasQuorum(session.cluster, observed)) await recordRemovedHosts(store, session.cluster, observed)
  await store.records.close(new Date(), gone)
  return afterShutdown
}

/** The usual advice after Ctrl-C does not say that clients are waiting. Returns the function that ends this. */
function warnOfOutageAtInterruption({ signal, emit }: Session, { operation }: LocatedRecord): () => void {
  const warn = (): void =>
    emit({
      type: 'warning',
      message: `the cluster may not serve until ${operation.name} is finished or cancelled`,
      next: [`to see what is possible: ${suggest`status`}`],
    })
  signal.addEventListener('abort', warn)
  return () => signal.removeEventListener('abort', warn)
}
