import { operationNames } from '../../engine/operation-names.ts'
import type { OperationRecord } from '../../engine/operation.ts'
import type { ClusterChange } from '../cluster-change.ts'
import { knownOperation } from './registry.ts'

/**
 * Returns the change with which a run may install the files of `pki/` while this operation is unfinished, or undefined if it may not. These
 * operations can rest for months, and leave the members and their addresses as they are.
 */
export async function certificatesBeside(unfinished: OperationRecord): Promise<ClusterChange | undefined> {
  const names = [operationNames.rotateCa, operationNames.execRolling, 'tls enable', 'upgrade']
  if (!names.includes(unfinished.name)) return undefined
  return { ...(await knownOperation(unfinished))?.running, operation: unfinished.name }
}
