import type { OperationRecord } from '#engine/operation.ts'
import type { ObservedState } from '#observe/state.ts'
import { isQuorumLost, lostHosts, recoverAdvice } from '#preflight/quorum/lost.ts'
import { unreachableHostsIn, mayAdviseRecover, memberStates, commandsToEnd } from '#preflight/unfinished.ts'
import { unreachableNames } from '../connect.ts'
import type { Session } from '../session.ts'
import { isTooLateToAbort } from './registry.ts'

/**
 * Returns the commands with which the user can finish or cancel an unfinished operation, given the present state of the
 * hosts.
 */
export async function readCommandsToEnd(
  session: Pick<Session, 'cluster' | 'state' | 'connections'>,
  record: OperationRecord,
  observed: ObservedState | undefined,
): Promise<string[]> {
  const canAbort = !(await isTooLateToAbort(session, record, observed))
  if (observed === undefined) return commandsToEnd(record, unreachableNames(session.connections), { canAbort })
  const { cluster } = session
  const members = memberStates(cluster, observed)
  const needsRecovery = isQuorumLost(cluster, observed) && mayAdviseRecover(record, members.stateOf)
  const ifQuorumIsLost = needsRecovery ? recoverAdvice(lostHosts(cluster, observed)) : undefined
  return commandsToEnd(record, unreachableHostsIn(observed), { canAbort, members, ifQuorumIsLost })
}
