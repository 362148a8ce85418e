import type { OperationRecord } from '#engine/operation.ts'
import type { ObservedState } from '#observe/state.ts'
import { admit } from '#preflight/admit.ts'
import { isQuorumLost, lostHosts, recoverAdvice } from '#preflight/quorum/lost.ts'
import { awayIn, memberStates, waysOut } from '#preflight/unfinished.ts'
import { unreachable } from '../connect.ts'
import type { Session } from '../session.ts'
import { isTooLateToAbort } from './registry.ts'

/** The commands that end an unfinished operation in this state. */
export async function waysOutNow(
  session: Pick<Session, 'cluster' | 'state' | 'connections'>,
  record: OperationRecord,
  observed: ObservedState | undefined,
): Promise<string[]> {
  const canAbort = !(await isTooLateToAbort(session, record, observed))
  if (observed === undefined) return waysOut(record, unreachable(session.connections), { canAbort })
  const { cluster } = session
  const members = memberStates(cluster, observed)
  const needsRecovery =
    isQuorumLost(cluster, observed) && admit({ command: 'recover' }, record, members.stateOf).does !== 'refuse'
  const ifQuorumIsLost = needsRecovery ? recoverAdvice(lostHosts(cluster, observed)) : undefined
  return waysOut(record, awayIn(observed), { canAbort, members, ifQuorumIsLost })
}
