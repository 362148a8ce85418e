import { existsSync } from 'node:fs'

import { DeployError, DeployErrors, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { DesiredSnapshot } from '#desired/state.ts'
import { endIntent } from '#engine/intent.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import type { Outcome } from '#engine/run-context.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { endMembers } from '#features/cluster/api.ts'
import { deliver } from '#features/delivery/api.ts'
import { readSnapshot } from '#features/past/api.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import type { ObservedState } from '#observe/state.ts'
import type { RunAbout } from '#session/operation/run.ts'
import type { ChangeOptions } from '#session/options.ts'
import { contextOf, type Session } from '#session/session.ts'
import { runStages, warnOfUnfinished } from '#session/stages/run-stages.ts'
import { wholeInventory } from '#session/stages/scope.ts'
import { withLocks } from '#session/with-locks.ts'
import { locksForAll, withFinalLocks } from '../locks/remove.ts'
import type { ReadLocks } from '../locks/stored.ts'
import { awaitVault } from '../locks/vault.ts'
import { findSource } from '../on-hosts/find-source.ts'
import { formThroughFirst } from '../on-hosts/form.ts'
import { removeUploads } from '../on-hosts/upload.ts'
import { userProblems, usersForAll } from '../users/settle.ts'
import { binariesForRestore } from './binaries.ts'
import { proveWrites } from './prove-writes.ts'
import { restorationOf, startOver, type DataFile } from './recorded.ts'
import type { Leave } from './run.ts'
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
  session: Session,
  options: ChangeOptions,
  about: RunAbout,
  { snapshot, moreProblems, readLocks }: FormOptions & { readLocks: ReadLocks },
  leave: Leave,
): Promise<Outcome<ObservedState>> {
  const { operation } = about.intent
  const { onHost } = restorationOf(operation)
  const data = onHost === undefined ? await dataForAll(session, operation, snapshot) : undefined
  const unfinished = async (error: unknown): Promise<never> => {
    if (!session.signal.aborted) await warnOfUnfinished(session)
    throw error
  }
  const ended = await endEarlier(session, operation, moreProblems).catch(unfinished)
  await awaitVault(session, restorationOf(operation)).catch(unfinished)
  const intent = await withFinalLocks(session, about.intent, readLocks, leave).catch(unfinished)
  const recorded = restorationOf(intent.operation)
  const users = data && (await usersForAll(session, recorded, data).catch(unfinished))
  const patch =
    data && (await locksForAll(session, recorded, readLocks, { ...data, patch: users?.patch }).catch(unfinished))
  const restores = data && { ...data, patch }

  const running = { ...about, getBinaries: binariesForRestore, intent: { ...intent, stays: true } } as const
  const restored = onHost
    ? await formThroughFirst({ session, options, running, source: onHost, readLocks }, ended)
    : users?.restored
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
    const error = await proveWrites(locked, outcome.observed, restores === undefined ? 0 : restores.alarms)
    if (onHost !== undefined) await removeUploads(locked)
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
  session: Session,
  record: OperationRecord,
  moreProblems: FormOptions['moreProblems'],
): Promise<ObservedState | undefined> {
  const recorded = restorationOf(record)
  const { clusterId, gone, onHost } = recorded
  const store = await session.state.openPki()
  if (clusterId !== undefined && store?.records.formed?.clusterId === clusterId) {
    // The backup job may have deleted the chosen backup while the user was asked.
    if (onHost !== undefined) await findSource(session, onHost, recorded)
    const observed = await endMembers(session, clusterId, { moreProblems, isRestoring: true })
    await store.records.close(new Date(), gone)
    return observed
  }
  if (gone.length > 0 && onHost === undefined) await endAbandoned(session, gone)
  return undefined
}

/** The snapshot that the controller sends to every member. */
async function dataForAll(
  session: Session,
  record: OperationRecord,
  known: SnapshotToRestore | undefined,
): Promise<SnapshotToRestore & DesiredSnapshot> {
  const { source, rescued, raise } = restorationOf(record)
  const data =
    rescued === undefined && known !== undefined ? known : await recordedData(session, record, rescued ?? source)
  return { ...data, ...(raise !== undefined && { raise }) }
}

async function recordedData(
  session: Session,
  { controller, finish }: OperationRecord,
  { file = '', sha256 }: Partial<DataFile> = {},
): Promise<SnapshotToRestore> {
  const found = existsSync(file) ? await readSnapshot(session, file) : undefined
  if (found !== undefined && found.sha256 === sha256) return found
  throw refusedError({
    message: `${file} is missing or was changed, but members may already have its data`,
    next: [`get the file from ${controller}, or resume there: ${finishCommand({ finish })}`, startOver('FILE')],
  })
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
