import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import { abortsAfterChanges } from '#preflight/unfinished.ts'
import { operationKinds } from '../feature.ts'
import type { Session } from '../session.ts'
import {
  finishLine,
  type DeadEnd,
  type JoinRules,
  type KnownOperation,
  type ChangesSoFar,
  type RecordedOperation,
} from './recorded.ts'

/**
 * An operation is a command with several stages that can be resumed from its record. The functions of this file ask the
 * feature that has declared it. This one returns the stages, or undefined if this version does not know the operation.
 */
export async function knownOperation(record: OperationRecord): Promise<KnownOperation | undefined> {
  return (await load(record))?.stages(record)
}

/** Returns what the operation has changed so far. One that cannot tell counts as having changed something. */
export async function readOperationProgress(
  cluster: Cluster,
  record: OperationRecord,
  observed: ObservedState,
): Promise<ChangesSoFar> {
  const operation = await load(record)
  if (operation?.progress !== undefined) return operation.progress(cluster, record, observed)
  return { kind: 'changed', why: `${record.name} cannot be cancelled`, next: [finishLine(record)] }
}

/**
 * Whether `--abort` can no longer work. A few operations can roll their changes back, and decide that themselves. The
 * others cannot be cancelled once they have changed a member. Without `observed` that is unknown, and this returns
 * false.
 */
export async function isTooLateToAbort(
  { cluster, state }: Pick<Session, 'cluster' | 'state'>,
  record: OperationRecord,
  observed: ObservedState | undefined,
): Promise<boolean> {
  if (abortsAfterChanges(record)) return (await (await load(record))?.isPastReturn?.(state, record)) ?? false
  return observed !== undefined && (await readOperationProgress(cluster, record, observed)).kind === 'changed'
}

export async function readDeadEnd(
  ...[context, record, observed]: Parameters<NonNullable<RecordedOperation['deadEnd']>>
): Promise<DeadEnd | undefined> {
  return (await load(record))?.deadEnd?.(context, record, observed)
}

/** Describes the members that differ between the record and the inventory. */
export async function inventoryDifferences(
  cluster: Cluster,
  record: OperationRecord,
  observed: ObservedState,
): Promise<string[]> {
  return (await load(record))?.differences?.(cluster, record, observed) ?? []
}

/**
 * Returns how a new member must be set up while this operation is unfinished, so that it matches the `others`. Returns
 * undefined if neither this operation nor one that it has suspended has such rules.
 */
export async function joiningDuring(
  session: Session,
  record: OperationRecord | undefined,
  others: ObservedState,
): Promise<JoinRules | undefined> {
  if (record === undefined) return undefined
  return (await load(record))?.joining?.(session, record, others) ?? joiningDuring(session, record.suspended, others)
}

async function load({ name }: OperationRecord): Promise<RecordedOperation | undefined> {
  return operationKinds().get(name)?.load?.()
}
