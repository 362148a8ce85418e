import { refusedError } from '#base/errors.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { ObservedState } from '#observe/state.ts'
import { originOf, waysOut } from '#preflight/unfinished.ts'

/**
 * The command line does not confirm an operation record that only hosts have. `lacks` describes the recorded values
 * that the command to resume it does not show.
 */
export interface Unconfirmed {
  lacks: readonly string[]
}

/** The parts of the claim that the controller has rebuilt from the command line, the inventory and `pki/`. */
type Confirmed = Partial<Pick<OperationRecord, 'args' | 'finish' | 'claimed'>>

export type Verdict = Confirmed | Unconfirmed

/**
 * Compares the command line with an operation record that only hosts have. Even valid values can do harm, so the user
 * must have typed them.
 */
export type ConfirmClaim = (claim: OperationRecord, observed: ObservedState) => Verdict | Promise<Verdict>

export function confirmedIf(isRepeated: boolean, rebuilt: Confirmed = {}): Verdict {
  return isRepeated ? rebuilt : { lacks: [] }
}

/** Returns the record that the controller may keep as its own, or refuses. Suspended operations remain claims. */
export function ownRecord(claim: OperationRecord, verdict: Verdict, observed: ObservedState): OperationRecord {
  const { claimed: _, ...record } = claim
  if (!('lacks' in verdict)) return { ...record, finish: finishCommand(claim), ...verdict }
  throw refusedError({
    code: 'operation-claimed',
    message: `this controller has no record of the unfinished ${claim.name}, so its arguments must be typed again`,
    tried: 'compare the command line with the operation record on the hosts',
    answered: [originOf(claim, observed), ...verdict.lacks].join('\n'),
    next: waysOut(claim, []),
  })
}
