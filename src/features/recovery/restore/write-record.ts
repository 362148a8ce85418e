import { removeFromInventory } from '#editing/remove-nodes.ts'
import type { LocatedRecord } from '#engine/located-record.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { readKnownSecrets } from '#features/cluster/api.ts'
import { initialCluster } from '#inventory/network/urls.ts'
import { recordedOperation } from '#preflight/unfinished.ts'
import { beginOperation, locatedRecordOf } from '#session/operation/record.ts'
import { withLocks } from '#session/with-locks.ts'
import { deadNodesOf } from './members.ts'
import type { Restoration } from './recorded.ts'
import type { Situation } from './situation.ts'
import { leaveTasks } from './tasks.ts'

/**
 * Builds the operation record, from which an interrupted restore can resume. It keeps the arguments of the run that
 * this one resumes (`earlier`). A new record notes the unfinished operation that it replaces, which `--abort` brings
 * back.
 */
export async function draftRecord(
  { fullSession, observation, session, clusterId, gone, survivors, earlier, store }: Situation,
  { name, finish, args: commandArgs }: Pick<OperationRecord, 'name' | 'finish' | 'args'>,
): Promise<OperationRecord> {
  const baseArgs = earlier ?? {
    replaced: await recordedOperation(fullSession.state, observation.observed),
    ...(store === undefined && { hasNewCa: true }),
  }
  const args = { ...baseArgs, ...commandArgs, clusterId, gone, survivors, members: initialCluster(session.cluster) }
  // `onHosts` notes that the hosts have a copy of the record. Drop it: shutting down the members deletes those copies,
  // which would then look as if another controller had finished the operation.
  const { onHosts: _, ...begun } =
    observation.resumedRecord ?? beginOperation({ name, args, finish }, observation.suspended)
  return { ...begun, args, finish }
}

export function withDecisions(record: OperationRecord, decisions: Partial<Restoration>): OperationRecord {
  return { ...record, args: { ...record.args, ...decisions } }
}

/**
 * Writes the record on the controller, and then deletes the nodes of dead hosts from the inventory. If the user must
 * edit the inventory by hand, the record `stays` after the restore.
 */
export async function writeRestoreRecord(situation: Situation, record: OperationRecord): Promise<LocatedRecord> {
  const { fullSession, session, gone, observation } = situation
  // With nothing to give up, the record is written with the first change on the hosts.
  if (situation.clusterId === undefined && gone.length === 0) return locatedRecordOf(session, record)
  // The dead hosts may still have secrets on their disks.
  const leaving = { hosts: gone, observed: observation.observed, endsCluster: true }
  const secretWarnings = await readKnownSecrets(fullSession, leaving)
  const deadNodes = deadNodesOf(fullSession.cluster, gone)
  let written: OperationRecord | undefined
  const write = async (operation: OperationRecord): Promise<void> => {
    session.emit({ type: 'operation-step', operation: record.name, step: 'record' })
    await session.state.record.write((written = operation))
    session.emit({ type: 'operation-step', operation: record.name, step: 'inventory' })
  }
  return withLocks(session, async () => {
    const beforeEdit = (edit: Restoration['edit']): Promise<void> => write(withDecisions(record, { edit }))
    const isEdited =
      deadNodes.length === 0 ||
      (await removeFromInventory(fullSession, deadNodes, beforeEdit, { isConfirmed: true })) === 'edited'
    if (written === undefined) await write(record)
    leaveTasks(session, secretWarnings)
    return { ...locatedRecordOf(session, written ?? record), ...(!isEdited && { stays: true as const }) }
  })
}
