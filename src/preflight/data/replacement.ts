import { finishCommand } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import { repairLine } from '../repairs.ts'
import { repairsNow, unfinishedOperation } from '../unfinished.ts'

/** Advises how to replace a member that has lost its data. `isObstacle`: it keeps another member from being replaced. */
export function replacement(
  cluster: Cluster,
  name: NodeName,
  observed: ObservedState,
  { isObstacle = false } = {},
): string {
  const best = repairsNow(cluster, name, observed).find(({ command }) => !isObstacle || command === 'member remove')
  if (best?.command === 'member replace') return repairLine({ ...best, namesOtherHost: false })
  if (best !== undefined) return `${repairLine(best)}, and add the member again when the others are healthy`
  const { name: operation = '', finish = '' } = unfinishedOperation(observed, undefined) ?? {}
  return `first finish ${operation}: ${finishCommand({ finish })}`
}
