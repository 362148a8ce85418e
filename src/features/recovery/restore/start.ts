import { isDeepStrictEqual } from 'node:util'

import { DeployError, DeployErrors } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { DesiredSnapshot } from '#desired/state.ts'
import type { LocatedRecord } from '#engine/located-record.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { RestoredUsers } from '#features/auth/api.ts'
import { deliver } from '#features/delivery/api.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import type { ObservedState } from '#observe/state.ts'
import { recordNames } from '#preflight/unfinished.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { runStages, warnOfUnfinished } from '#session/stages/run-stages.ts'
import { singleChange, wholeInventory } from '#session/stages/scope.ts'
import { locksToRemove } from '../locks/remove.ts'
import type { ReadLocks } from '../locks/stored.ts'
import { formThroughFirst } from '../on-hosts/form.ts'
import type { Prepared } from '../prepare/ahead.ts'
import { patchForUpload } from '../prepare/correct.ts'
import { usersForAll, type DecidedUsers } from '../users/settle.ts'
import { binariesForRestore } from './binaries.ts'
import { restorationOf } from './recorded.ts'
import type { Situation } from './situation.ts'

interface Start {
  record: LocatedRecord
  /** The snapshot that the controller sends to every member. Undefined if the data lies on a host. */
  upload: Upload | undefined
  prepared: Prepared | undefined
  readLocks: ReadLocks
  /** The state of the hosts, if this run has just ended the old cluster. */
  afterShutdown: ObservedState | undefined
}

type Upload = SnapshotToRestore & DesiredSnapshot

/**
 * Bootstraps the new cluster. If the data lies on a host (`onHost`), that member is restored and the others join it.
 * Otherwise all members are restored at once. Returns the users if this run has decided them.
 */
export async function startNewCluster(
  situation: Situation,
  start: Start,
  options: ChangeOptions,
): Promise<{ observed: ObservedState; users: RestoredUsers | undefined }> {
  const { session, observation, earlier } = situation
  const { record, upload, prepared, readLocks, afterShutdown } = start
  const { onHost, clusterId } = restorationOf(record.operation)
  const running = {
    scope: singleChange,
    // An unfinished operation normally makes `runStages` refuse. These are exempt.
    operation: [...recordNames(record.operation), ...recordNames(observation.unfinished)],
    getBinaries: binariesForRestore,
    // The record stays after the stages, because more work follows.
    locatedRecord: { ...record, stays: true },
  } as const
  // Without an old cluster or an earlier run, nothing has changed on the hosts, so they need not be read again.
  const known = afterShutdown ?? (clusterId === undefined && earlier === undefined ? situation.observed : undefined)
  const usersOfFirst =
    onHost && (await formThroughFirst({ session, options, running, source: onHost, readLocks, prepared }, known))
  const forAll =
    upload &&
    (await correctUpload(session, upload, start).catch(async (error: unknown) => {
      if (!session.signal.aborted) await warnOfUnfinished(session)
      throw error
    }))

  // The stages of `up` do the rest. With `restores`, they also restore each member.
  const { default: playbook } = await import('../../../../playbooks/up.ts')
  const { observed } = await runStages(session, playbook.stages, options, {
    ...running,
    scope: wholeInventory,
    // There is always something to change, so the hosts are locked without being read first.
    locksAtOnce: true,
    ...(forAll && { restores: forAll.restores }),
  })
  await (await session.state.openPki())?.records.rememberEtcdRevision(highestRevision(observed))
  return { observed, users: usersOfFirst ?? forAll?.users }
}

/** Copies the clients' certificates to their machines. The cluster serves already, so a failure is only a warning. */
export async function deliverOrWarn(session: Session, options: ChangeOptions): Promise<void> {
  try {
    await deliver(session, options, 'nothing')
  } catch (error) {
    if (session.signal.aborted || !(error instanceof DeployError || error instanceof DeployErrors)) throw error
    const task = `deliver the certificates of the clients: ${suggest`up`}`
    session.emit({
      type: 'warning',
      message: `client certificates are not delivered: ${error.message}`,
      next: [task],
      task,
    })
  }
}

/**
 * Adds the patch for its users and locks to the snapshot. The data that was built ahead (`prepared`) is reused only if
 * these decisions have not changed since.
 */
async function correctUpload(
  session: Session,
  upload: Upload,
  { record, prepared, readLocks }: Start,
): Promise<{ restores: Upload; users: DecidedUsers | undefined }> {
  const recorded = restorationOf(record.operation)
  const { decided, users } = await usersForAll(session, recorded, upload, prepared?.users)
  if (prepared !== undefined && users === prepared.users?.users && isDeepStrictEqual(recorded.locks, prepared.locks))
    return { restores: { ...upload, patch: prepared.patch, prepared }, users: decided }
  const locks = await locksToRemove(recorded, () => readLocks(upload))
  return {
    restores: { ...upload, patch: await patchForUpload(session, upload.file, { locks, users }) },
    users: decided,
  }
}
