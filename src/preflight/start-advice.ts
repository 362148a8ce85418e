import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { admit } from './admit.ts'
import { checkStartQuorum } from './quorum/start.ts'
import { operationNodes } from './typed-operation.ts'
import { statesIn, unfinishedOperation } from './unfinished.ts'

/** Returns the stopped members that can start, and the command for that. `local`: the controller's operation record. */
export function startAdvice(
  cluster: Cluster,
  observed: ObservedState,
  local?: OperationRecord,
): { names: NodeName[]; line: string } {
  const [stateOf, unfinished] = [statesIn(cluster, observed), unfinishedOperation(observed, local)]
  const all = cluster.nodes.map(({ name }) => name)
  const stopped = all.filter((name) => stateOf(name).kind === 'down' && reached(observed, name)?.process === undefined)
  // Only the conversion knows which of the two units may have the data.
  const converting = stopped.filter((name) => reached(observed, name)?.files.has(layoutOf(cluster).adopting))
  if (converting.length > 0) return { names: converting, line: suggest`adopt --convert --on ${converting.join(',')}` }
  const admitted = stopped.filter(
    (name) => admit({ command: 'start', on: new Set([name]) }, unfinished, stateOf).does !== 'refuse',
  )
  // The member of an operation may be damaged or removed, so it is the last resort.
  const names = admitted.filter((name) => !operationNodes(unfinished).includes(name))
  const suffice = names.length > 0 && checkStartQuorum(cluster, observed, new Set(names)).length === 0
  if (!suffice && admitted.length > names.length)
    return { names: admitted, line: suggest`start --on ${admitted.join(',')}` }
  // Without `--on`, these members would make the command fail.
  const hasObstacle = all.some((name) => ['without data', 'lost'].includes(stateOf(name).kind))
  return { names, line: hasObstacle ? suggest`start --on ${names.join(',')}` : suggest`start` }
}
