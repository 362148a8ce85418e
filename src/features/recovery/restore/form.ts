import { existsSync } from 'node:fs'

import { endIntent } from '../../../engine/intent.ts'
import type { OperationRecord } from '../../../engine/operation.ts'
import type { Problem } from '../../../engine/problem.ts'
import type { Outcome } from '../../../engine/run-context.ts'
import { DeployError, DeployErrors, refusedError } from '../../../base/errors.ts'
import { snapshotToRestore, type SnapshotToRestore } from '../../../etcd/snapshot/snapshot-status.ts'
import type { ObservedState } from '../../../observe/state.ts'
import { endMembers } from '../../cluster/api.ts'
import type { RunAbout } from '../../../session/operation/run.ts'
import { namedInventory, type ChangeOptions } from '../../../session/options.ts'
import { runStages, warnOfUnfinished } from '../../../session/run-stages.ts'
import { contextOf, type Session } from '../../../session/session.ts'
import { withLocks } from '../../../session/with-locks.ts'
import { proveWrites } from './prove-writes.ts'
import { restorationOf, type DataFile } from './recorded.ts'
import { endAbandoned } from './start-over.ts'
import { binariesForRestore } from './binaries.ts'
import { highestRevision } from '../../../observe/highest-revision.ts'
import { afterRun } from '../../../session/after-run.ts'

interface Forming {
  /** The source, if the command has read it already. */
  snapshot?: SnapshotToRestore
  /** Further reasons not to end the old cluster. */
  moreProblems?: (observed: ObservedState) => Problem[]
}

/** Ends the old cluster, if there is one, and forms the new one. `pki/` records the end in between, so that no resumed run ends the new one. */
export async function formCluster(
  session: Session,
  options: ChangeOptions,
  about: RunAbout,
  { snapshot, moreProblems }: Forming,
): Promise<Outcome<ObservedState>> {
  const { intent } = about
  const { source, rescued, raise } = restorationOf(intent.operation)
  const data =
    rescued === undefined && snapshot !== undefined ? snapshot : await recordedData(intent.operation, rescued ?? source)
  const restores = { ...data, ...(raise !== undefined && { raise }) }
  await endEarlier(session, intent.operation, moreProblems).catch(async (error: unknown) => {
    if (!session.signal.aborted) await warnOfUnfinished(session)
    throw error
  })

  const { default: playbook } = await import('../../../../playbooks/up.ts')
  const running = {
    ...about,
    may: 'form',
    restores,
    getBinaries: binariesForRestore,
    intent: { ...intent, stays: true },
  } as const
  const outcome = await runStages(session, playbook.stages, options, running)
  await (await session.state.openPki())?.rememberEtcdRevision(highestRevision(outcome.observed))

  const rejection = await withLocks(session, async (locked) => {
    const error = await proveWrites(locked, outcome.observed, data.alarms)
    // Also after a rejected write, as the record would block its repair.
    if (intent.stays !== true) await endIntent(intent, contextOf(locked))
    return error
  })
  await deliverOrWarn(session, options)
  if (rejection !== undefined) throw rejection
  return outcome
}

async function endEarlier(
  session: Session,
  record: OperationRecord,
  moreProblems: Forming['moreProblems'],
): Promise<void> {
  const { clusterId, gone } = restorationOf(record)
  const store = await session.state.openPki()
  if (clusterId !== undefined && store?.formed?.clusterId === clusterId) {
    await endMembers(session, clusterId, { moreProblems, isRestoring: true })
    await store.close(new Date(), gone)
  } else if (gone.length > 0) await endAbandoned(session, gone)
}

async function recordedData(
  { controller, finish }: OperationRecord,
  data: DataFile | undefined,
): Promise<SnapshotToRestore> {
  const found = data !== undefined && existsSync(data.file) ? await snapshotToRestore(data.file, {}) : undefined
  if (found !== undefined && found.sha256 === data?.sha256) return found
  throw refusedError({
    message: `${data?.file} is missing or was changed, but members may already have its data`,
    next: [`get the file from ${controller}, or resume there: ${finish}`, startOver('FILE')],
  })
}

export function startOver(file: string): string {
  return `or start over: etcd-deploy down, then etcd-deploy snapshot restore ${file}`
}

/** The cluster serves already, so no delivery fails the command. */
async function deliverOrWarn(session: Session, options: ChangeOptions): Promise<void> {
  try {
    await afterRun(session, options, 'nothing')
  } catch (error) {
    if (session.signal.aborted || !(error instanceof DeployError || error instanceof DeployErrors)) throw error
    session.emit({
      type: 'warning',
      message: `client certificates are not delivered: ${error.message}`,
      next: [`to deliver them: etcd-deploy up${namedInventory(options)}`],
    })
  }
}
