import type { Wave } from '#engine/plan.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '../options.ts'
import type { Session } from '../session.ts'

/** Work of `up` after its stages. Unlike a step, it may ask the user and reach other machines than the hosts. */
export interface FollowUp {
  /** Refuses the command before the stages change a host. */
  check?(session: Session): Promise<void>
  /** Asks its questions if the stages are about to change a host. Otherwise, only `apply` asks them. */
  confirm?(session: Session, observed: ObservedState): Promise<void>
  /**
   * Returns the changes that `apply` would make. `predicted`: the state after the operations that must run before `up`.
   * `reissued`: the clients for which the stages issue a certificate.
   */
  plan?(
    session: Session,
    options: ChangeOptions,
    facts: { observed: ObservedState; predicted: ObservedState; reissued: readonly string[] },
  ): Promise<Wave<unknown>[]>
  apply(session: Session, options: ChangeOptions, observed: ObservedState): Promise<unknown>
  /** Runs instead of `apply` if an earlier follow-up has failed, or the stages have paused for a client. */
  afterFailure?(session: Session, options: ChangeOptions): Promise<unknown>
}

export async function applyFollowUps(
  session: Session,
  followUps: readonly FollowUp[],
  options: ChangeOptions,
  observed: ObservedState,
): Promise<void> {
  for (const [index, followUp] of followUps.entries()) {
    try {
      await followUp.apply(session, options, observed)
    } catch (error) {
      if (!session.signal.aborted)
        for (const later of followUps.slice(index + 1)) await later.afterFailure?.(session, options)
      throw error
    }
  }
}
