import { traitsOf } from '#engine/operation-traits.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { ClusterChange } from '../stages/cluster-change.ts'
import { knownOperation } from './registry.ts'

/** Returns the change that lets a run install the files of `pki/` during this operation, or undefined if none may. */
export async function certificatesBeside(unfinished: OperationRecord): Promise<ClusterChange | undefined> {
  if (traitsOf(unfinished).keepsMembers !== true) return undefined
  return { ...(await knownOperation(unfinished))?.running, operation: unfinished.name }
}
