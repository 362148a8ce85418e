import type { OperationRecord } from '#engine/operation.ts'
import { refuse } from '#engine/refuse.ts'
import type { ObservedState } from '#observe/state.ts'
import type { CommandRequest } from '#preflight/admit.ts'
import { checkAdmitted, recordedOperation, recordNames } from '#preflight/unfinished.ts'
import type { Session } from '../session.ts'
import type { ClusterChange } from '../stages/cluster-change.ts'
import { knownOperation } from './registry.ts'

/**
 * For a command that runs while an operation is unfinished, and neither resumes nor ends it. Throws if the command is
 * not allowed now. Otherwise returns the `ClusterChange` with which its checks accept the members as the operation has
 * left them.
 */
export async function besideOperation(
  session: Session,
  request: CommandRequest,
  observed: ObservedState,
): Promise<{ unfinished: OperationRecord | undefined; change: ClusterChange }> {
  const unfinished = await recordedOperation(session.state, observed)
  refuse(session, checkAdmitted(request, unfinished, { cluster: session.cluster, observed }))
  if (unfinished === undefined) return { unfinished, change: {} }
  const { leaves, ...running } = (await knownOperation(unfinished))?.running ?? {}
  // `leaves` is a member that the operation removes, and whose host a run therefore ignores. Drop it if `--on` names
  // that member, which may have to start for the quorum.
  const isIgnored = leaves !== undefined && session.on?.has(leaves.name) !== true
  return { unfinished, change: { ...running, ...(isIgnored && { leaves }), operation: recordNames(unfinished) } }
}
