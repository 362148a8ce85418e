import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '../session.ts'

/** An operation that an edit of the inventory needs, because `up` does not apply that edit. `plan` previews it. */
export interface NeededOperation {
  /** The record that it would write, from which its stages follow. `finish` is the command that begins it. */
  record: OperationRecord
  /** What it does besides the changes of its stages. */
  notes: readonly string[]
  /** Its own reasons to refuse, and its warnings. The session has only the nodes that it works on. */
  check?(session: Session, observed: ObservedState): Promise<Problem[]> | Problem[]
}

/** Compares the inventory with the members, and returns the operations of one kind that lead to it. */
export type FindNeeded = (session: Session, observed: ObservedState) => Promise<NeededOperation[]> | NeededOperation[]

export const snapshotNote = 'it first saves a snapshot'
