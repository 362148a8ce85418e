import { finishCommand } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import { repairLine } from '../repairs.ts'
import { admittedRepairs, unfinishedOperation } from '../unfinished.ts'

/**
 * Advises how to replace a member that has lost its data. With `isObstacle`, the member blocks the replacement of
 * another one, so the advice is to remove it.
 */
export function lostDataRepairText(
  cluster: Cluster,
  name: NodeName,
  observed: ObservedState,
  { isObstacle = false } = {},
): string {
  const best = admittedRepairs(cluster, name, observed).find(
    ({ command }) => !isObstacle || command === 'member remove',
  )
  if (best?.command === 'member replace') return repairLine({ ...best, namesOtherHost: false })
  if (best !== undefined) return `${repairLine(best)}, and add the member again when the others are healthy`
  const { name: operation = '', finish = '' } = unfinishedOperation(observed, undefined) ?? {}
  return `first finish ${operation}: ${finishCommand({ finish })}`
}
