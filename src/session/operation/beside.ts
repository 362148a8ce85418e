import type { OperationRecord } from '#engine/operation.ts'
import { refuse } from '#engine/refuse.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Request } from '#preflight/admit.ts'
import { checkAdmitted, recordedOperation, recordNames } from '#preflight/unfinished.ts'
import type { Session } from '../session.ts'
import type { ClusterChange } from '../stages/cluster-change.ts'
import { knownOperation } from './registry.ts'

/**
 * For a command that leaves an unfinished operation as it is. Refuses the command, or returns the change that lets its
 * run accept the members as the operation has left them.
 */
export async function besideOperation(
  session: Session,
  request: Request,
  observed: ObservedState,
): Promise<{ unfinished: OperationRecord | undefined; change: ClusterChange }> {
  const unfinished = await recordedOperation(session.state, observed)
  refuse(session, checkAdmitted(request, unfinished, { cluster: session.cluster, observed }))
  if (unfinished === undefined) return { unfinished, change: {} }
  const { leaves, ...running } = (await knownOperation(unfinished))?.running ?? {}
  // A run ignores the host of a leaving member, so it could not start that member for the quorum.
  const isIgnored = leaves !== undefined && session.on?.has(leaves.name) !== true
  return { unfinished, change: { ...running, ...(isIgnored && { leaves }), operation: recordNames(unfinished) } }
}
