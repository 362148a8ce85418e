import { isDeepStrictEqual } from 'node:util'

import { DeployError, DeployErrors } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { DesiredSnapshot } from '#desired/state.ts'
import { endRecord } from '#engine/located-record.ts'
import type { Problem } from '#engine/problem.ts'
import type { RunOutcome } from '#engine/run-context.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { endMembers } from '#features/cluster/api.ts'
import { deliver } from '#features/delivery/api.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import { hasQuorum } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { recordRemovedHosts } from '#session/left-hosts.ts'
import type { RunAbout } from '#session/operation/run.ts'
import type { ChangeOptions } from '#session/options.ts'
import { contextOf, type Session } from '#session/session.ts'
import { runStages, warnOfUnfinished } from '#session/stages/run-stages.ts'
import { wholeInventory } from '#session/stages/scope.ts'
import { withLocks } from '#session/with-locks.ts'
import { withFinalLocks, locksToRemove } from '../locks/remove.ts'
import { awaitVault } from '../locks/vault.ts'
import { findSource } from '../on-hosts/find-source.ts'
import { formThroughFirst } from '../on-hosts/form.ts'
import { removeUploads } from '../on-hosts/upload.ts'
import type { Planning } from '../plan.ts'
import type { Prepared } from '../prepare/ahead.ts'
import { patchForUpload } from '../prepare/correct.ts'
import { userProblems, usersForAll, type DecidedUsers } from '../users/settle.ts'
import { binariesForRestore } from './binaries.ts'
import { snapshotToUpload } from './data.ts'
import { hostsWithFittingFiles } from './older-pki.ts'
import { proveWrites } from './prove-writes.ts'
import { restorationOf, type Restoration } from './recorded.ts'
import type { Situation } from './situation.ts'
import { endAbandoned } from './start-over.ts'

export interface FormOptions {
  /** The source, if the command has read it already. */
  snapshot?: SnapshotToRestore | undefined
  /** Further reasons not to end the old cluster. */
  moreProblems?: (observed: ObservedState) => Problem[]
}

/**
 * Carries out a restore: shuts down the old cluster, if there is one, and bootstraps a new one with the restored data.
 * In between, `pki/` records the shutdown, so that a resumed run cannot shut down the new cluster. If the data lies on
 * a host (`onHost`), that member is restored and the others join it. Otherwise the controller sends the snapshot to
 * every member. `prepared` is data that was built ahead, before the shutdown.
 */
export async function formCluster(
  planning: Planning,
  options: ChangeOptions,
  about: RunAbout,
  { snapshot, moreProblems, prepared }: FormOptions & { prepared: Prepared | undefined },
): Promise<RunOutcome<ObservedState>> {
  const { session, readLocks, leave } = planning
  const { operation } = about.locatedRecord
  const recordedAtStart = restorationOf(operation)
  const { onHost } = recordedAtStart
  const data = onHost === undefined ? await snapshotToUpload(session, operation, snapshot) : undefined
  const warnAndRethrow = async (error: unknown): Promise<never> => {
    if (!session.signal.aborted) await warnOfUnfinished(session)
    throw error
  }
  // The backup job may have deleted the chosen backup while the user was asked.
  if (onHost !== undefined && !planning.hasEnded && prepared === undefined)
    await findSource(session, onHost, recordedAtStart).catch(warnAndRethrow)
  const afterShutdown = await shutDownOldCluster(planning, recordedAtStart, moreProblems).catch(warnAndRethrow)
  await awaitVault(session, recordedAtStart).catch(warnAndRethrow)
  // These locks are the clients': keys with a short lease in the restored data. Record which of them to remove.
  const locatedRecord = await withFinalLocks(session, about.locatedRecord, readLocks, leave).catch(warnAndRethrow)
  const recordedWithLocks = restorationOf(locatedRecord.operation)
  // If the controller sends the snapshot: that snapshot with its patch, and the users that were decided for it.
  const { restores, decided } =
    (data && (await finalData(planning, recordedWithLocks, data, prepared).catch(warnAndRethrow))) ?? {}

  // The options for all runs of stages below. `stays` keeps the operation record after them, because more work follows.
  const stageOptions = {
    ...about,
    getBinaries: binariesForRestore,
    locatedRecord: { ...locatedRecord, stays: true },
  } as const
  // Without an old cluster or an earlier run, nothing has changed on the hosts, so they need not be read again.
  const stillValidObservation =
    recordedAtStart.clusterId === undefined && planning.earlier === undefined ? planning.observed : undefined
  const restoredUsers = onHost
    ? await formThroughFirst(
        { session, options, running: stageOptions, source: onHost, readLocks, leave, prepared },
        afterShutdown ?? stillValidObservation,
      )
    : decided
  // The stages of `up` do the rest. With `restores`, they also restore each member.
  const { default: playbook } = await import('../../../../playbooks/up.ts')
  const outcome = await runStages(session, playbook.stages, options, {
    ...stageOptions,
    scope: wholeInventory,
    // There is always something to change, so the hosts are locked without being read first.
    locksAtOnce: true,
    ...(restores && { restores }),
  })
  await (await session.state.openPki())?.records.rememberEtcdRevision(highestRevision(outcome.observed))

  // `leave` adds warnings to the end of the output.
  leave(await userProblems(session, recordedWithLocks, restoredUsers, outcome.observed))
  const writeError = await withLocks(session, async (locked) => {
    // Test that the cluster accepts a write. The number is that of the snapshot's alarms, which must be cleared first.
    // In a restore through one member, they were cleared when that member started.
    const error = await proveWrites(locked, outcome.observed, restores === undefined ? 0 : restores.alarms, leave)
    await removeUploads(locked)
    // The record ends even if the write was rejected, because it would block the commands that repair the cluster.
    if (locatedRecord.stays !== true) await endRecord(locatedRecord, contextOf(locked))
    return error
  })
  // Release this tool's locks on the hosts, as the delivery needs none.
  await session.keptLocks?.end()
  await deliverOrWarn(session, options)
  if (writeError !== undefined) throw writeError
  return outcome
}

/** Returns the state of the hosts if this call has ended the old cluster. */
async function shutDownOldCluster(
  { session, observed }: Situation,
  { clusterId, gone, onHost }: Restoration,
  moreProblems: FormOptions['moreProblems'],
): Promise<ObservedState | undefined> {
  const store = await session.state.openPki()
  if (clusterId !== undefined && store?.records.formed?.clusterId === clusterId) {
    const keepsUnitOn = await hostsWithFittingFiles(session.cluster, observed, store)
    const afterShutdown = await endMembers(session, clusterId, { moreProblems, isRestoring: true, keepsUnitOn })
    // Also remember the hosts whose members were removed with etcd's own tools, as `gone` lists only dead members.
    if (hasQuorum(session.cluster, observed)) await recordRemovedHosts(store, session.cluster, observed)
    await store.records.close(new Date(), gone)
    return afterShutdown
  }
  // An interrupted attempt at the new cluster may still list a host that has died since.
  if (gone.length > 0 && onHost === undefined) await endAbandoned(session, gone)
  return undefined
}

/**
 * The snapshot for all members, with a patch for its users and locks. The data that was built ahead (`prepared`) is
 * reused only if these decisions have not changed since.
 */
async function finalData(
  { session, readLocks }: Planning,
  recorded: Restoration,
  data: SnapshotToRestore & DesiredSnapshot,
  prepared: Prepared | undefined,
): Promise<{ restores: typeof data; decided: DecidedUsers | undefined }> {
  const { decided, users } = await usersForAll(session, recorded, data, prepared?.users)
  if (prepared !== undefined && users === prepared.users?.users && isDeepStrictEqual(recorded.locks, prepared.locks))
    return { restores: { ...data, patch: prepared.patch, prepared }, decided }
  const locks = await locksToRemove(recorded, () => readLocks(data))
  return { restores: { ...data, patch: await patchForUpload(session, data.file, { locks, users }) }, decided }
}

/** Copies the clients' certificates to their machines. The cluster serves already, so a failure is only a warning. */
async function deliverOrWarn(session: Session, options: ChangeOptions): Promise<void> {
  try {
    await deliver(session, options, 'nothing')
  } catch (error) {
    if (session.signal.aborted || !(error instanceof DeployError || error instanceof DeployErrors)) throw error
    session.emit({
      type: 'warning',
      message: `client certificates are not delivered: ${error.message}`,
      next: [`to deliver them: ${suggest`up`}`],
    })
  }
}
