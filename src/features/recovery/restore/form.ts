import { isDeepStrictEqual } from 'node:util'

import { DeployError, DeployErrors } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { DesiredSnapshot } from '#desired/state.ts'
import { endIntent } from '#engine/intent.ts'
import type { Problem } from '#engine/problem.ts'
import type { Outcome } from '#engine/run-context.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { endMembers } from '#features/cluster/api.ts'
import { deliver } from '#features/delivery/api.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import type { ObservedState } from '#observe/state.ts'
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
 * Ends the old cluster, if there is one, and forms the new one. In between, `pki/` records the end, so that a resumed
 * run cannot end the new cluster.
 */
export async function formCluster(
  planning: Planning,
  options: ChangeOptions,
  about: RunAbout,
  { snapshot, moreProblems, prepared }: FormOptions & { prepared: Prepared | undefined },
): Promise<Outcome<ObservedState>> {
  const { session, readLocks, leave } = planning
  const { operation } = about.intent
  const begun = restorationOf(operation)
  const { onHost } = begun
  const data = onHost === undefined ? await snapshotToUpload(session, operation, snapshot) : undefined
  const unfinished = async (error: unknown): Promise<never> => {
    if (!session.signal.aborted) await warnOfUnfinished(session)
    throw error
  }
  // The backup job may have deleted the chosen backup while the user was asked.
  if (onHost !== undefined && !planning.hasEnded && prepared === undefined)
    await findSource(session, onHost, begun).catch(unfinished)
  const ended = await endEarlier(planning, begun, moreProblems).catch(unfinished)
  await awaitVault(session, begun).catch(unfinished)
  const intent = await withFinalLocks(session, about.intent, readLocks, leave).catch(unfinished)
  const recorded = restorationOf(intent.operation)
  const { restores, decided } = (data && (await finalData(planning, recorded, data, prepared).catch(unfinished))) ?? {}

  const running = { ...about, getBinaries: binariesForRestore, intent: { ...intent, stays: true } } as const
  const untouched = begun.clusterId === undefined && planning.earlier === undefined ? planning.observed : undefined
  const restored = onHost
    ? await formThroughFirst(
        { session, options, running, source: onHost, readLocks, leave, prepared },
        ended ?? untouched,
      )
    : decided
  const { default: playbook } = await import('../../../../playbooks/up.ts')
  const outcome = await runStages(session, playbook.stages, options, {
    ...running,
    scope: wholeInventory,
    isCertain: true,
    ...(restores && { restores }),
  })
  await (await session.state.openPki())?.records.rememberEtcdRevision(highestRevision(outcome.observed))

  leave(await userProblems(session, recorded, restored, outcome.observed))
  const rejection = await withLocks(session, async (locked) => {
    // In a restore through one member, `startFirst` has cleared the old alarms already.
    const error = await proveWrites(locked, outcome.observed, restores === undefined ? 0 : restores.alarms, leave)
    await removeUploads(locked)
    // The record ends even if the write was rejected, because it would block the commands that repair the cluster.
    if (intent.stays !== true) await endIntent(intent, contextOf(locked))
    return error
  })
  await session.keptLocks?.end()
  await deliverOrWarn(session, options)
  if (rejection !== undefined) throw rejection
  return outcome
}

/** Returns the state of the hosts if this call has ended the old cluster. */
async function endEarlier(
  { session, observed }: Situation,
  { clusterId, gone, onHost }: Restoration,
  moreProblems: FormOptions['moreProblems'],
): Promise<ObservedState | undefined> {
  const store = await session.state.openPki()
  if (clusterId !== undefined && store?.records.formed?.clusterId === clusterId) {
    const keepsUnitOn = await hostsWithFittingFiles(session.cluster, observed, store)
    const ended = await endMembers(session, clusterId, { moreProblems, isRestoring: true, keepsUnitOn })
    await store.records.close(new Date(), gone)
    return ended
  }
  if (gone.length > 0 && onHost === undefined) await endAbandoned(session, gone)
  return undefined
}

/** The data for all members, with its last corrections. Prepared data counts only if it has the same ones. */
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

/** The cluster serves already, so no delivery fails the command. */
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
