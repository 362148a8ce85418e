import type { OperationRecord } from '../../engine/operation.ts'
import type { ClusterChange } from '../stages/cluster-change.ts'
import { knownOperation } from './registry.ts'
import { traitsOf } from '../../engine/operation-traits.ts'

/** Returns the change with which a run may install the files of `pki/` while this operation is unfinished, or undefined if it may not. */
export async function certificatesBeside(unfinished: OperationRecord): Promise<ClusterChange | undefined> {
  if (traitsOf(unfinished).keepsMembers !== true) return undefined
  return { ...(await knownOperation(unfinished))?.running, operation: unfinished.name }
}
