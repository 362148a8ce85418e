import { refusedError } from '#base/errors.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { ObservedState } from '#observe/state.ts'
import { originOf, commandsToEnd } from '#preflight/unfinished.ts'
import type { Session } from '../session.ts'
import { isTooLateToAbort } from './registry.ts'

/**
 * The record of an unfinished operation is stored on the controller and on the hosts. If only hosts have it, root on a
 * host may have forged it, so the command line or a local file must confirm its values. This is the result if they do
 * not. `lacks` describes the recorded values that the command to resume the operation does not show.
 */
export interface Unconfirmed {
  lacks: readonly string[]
  /** Replaces the error code `operation-claimed`, if an earlier release has used another code for this case. */
  code?: string
}

/**
 * The fields of an unverified record that the controller has rebuilt from the command line, the inventory and `pki/`.
 */
type Confirmed = Partial<Pick<OperationRecord, 'args' | 'finish' | 'told' | 'claimed'>>

export type RecordVerdict = Confirmed | Unconfirmed

/**
 * Checks an operation record that only hosts have. Even valid values can do harm, so the command line, the inventory or
 * `pki/` must confirm them.
 */
export type ConfirmHostRecord = (
  unverifiedRecord: OperationRecord,
  observed: ObservedState,
) => RecordVerdict | Promise<RecordVerdict>

/** The verdict of a check that has no details to report. `rebuilt` replaces fields of a confirmed record. */
export function confirmedIf(isConfirmed: boolean, rebuilt: Confirmed = {}): RecordVerdict {
  return isConfirmed ? rebuilt : { lacks: [] }
}

/**
 * Turns an unverified record from the hosts into one that the controller may store, or throws if it was not confirmed.
 * The records of suspended operations inside it stay unverified.
 */
export async function acceptHostRecord(
  session: Session,
  unverifiedRecord: OperationRecord,
  verdict: RecordVerdict,
  observed: ObservedState,
): Promise<OperationRecord> {
  // `claimed` and `claimedPause` mark what only the hosts assert.
  const { claimed: _, claimedPause: __, ...record } = unverifiedRecord
  if (!('lacks' in verdict)) return { ...record, finish: finishCommand(unverifiedRecord), ...verdict }
  throw refusedError({
    code: verdict.code ?? 'operation-claimed',
    message: `this controller has no record of the unfinished ${unverifiedRecord.name}, so its arguments must be typed again`,
    tried: 'compare the operation record on the hosts with the command line, the inventory and pki/',
    answered: [originOf(unverifiedRecord, observed), ...verdict.lacks].join('\n'),
    next: commandsToEnd(unverifiedRecord, [], {
      canAbort: !(await isTooLateToAbort(session, unverifiedRecord, observed)),
    }),
  })
}
