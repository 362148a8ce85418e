import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { runsOnDeletedData, runsOnReplacedData } from '#observe/data/member-data.ts'
import { hiddenHold, withoutHeld } from '#observe/holds.ts'
import { lacksAccount } from '#observe/lacks-account.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { admit } from './admit.ts'
import { expiredOn, renewalLine } from './certificates/expired.ts'
import { checkStartQuorum } from './quorum/start.ts'
import { operationNodes } from './typed-operation.ts'
import { statesIn, unfinishedOperation } from './unfinished.ts'

interface StartAdvice {
  names: NodeName[]
  line: string
  /** The command renews certificates, as `start` would refuse the expired ones. */
  renews?: true
}

/** Returns the stopped members that can start, and the command for that. `local`: the controller's operation record. */
export function startAdvice(cluster: Cluster, withHeld: ObservedState, local?: OperationRecord): StartAdvice {
  const observed = withoutHeld(cluster, withHeld)
  const advice = withPresentFiles(cluster, observed, local)
  const { names } = advice
  const held = cluster.nodes.flatMap(({ name }) => (hiddenHold(observed, name) === undefined ? [] : name))
  // Held members are advised only if the quorum needs them, and those on hosts that answer come first.
  if (held.length > 0 && checkStartQuorum(cluster, observed, new Set(names)).length > 0) {
    const answering = held.filter((name) => hiddenHold(observed, name)?.hostState?.kind === 'reached')
    const all = [...names, ...(answering.length > 0 ? answering : held)]
    return { names: all, line: suggest`start --on ${all.join(',')}` }
  }
  if (expiredOn(cluster, observed, names).length === 0) return advice
  const line = renewalLine(cluster, observed, names, unfinishedOperation(observed, local))
  return line === undefined ? advice : { names, line, renews: true }
}

/** The advice if the members can start with the certificates that they have. */
function withPresentFiles(cluster: Cluster, observed: ObservedState, local?: OperationRecord): StartAdvice {
  const stateOf = statesIn(cluster, observed)
  const unfinished = unfinishedOperation(observed, local)
  const all = cluster.nodes.map(({ name }) => name)
  const stopped = all.filter((name) => stateOf(name).kind === 'down' && reached(observed, name)?.process === undefined)
  // The file `adopting` exists while `adopt --convert` takes a member over from another tool. Only that command knows
  // whether the old or the new unit must start the member.
  const converting = stopped.filter((name) => reached(observed, name)?.files.has(layoutOf(cluster).adopting))
  if (converting.length > 0) return { names: converting, line: suggest`adopt --convert --on ${converting.join(',')}` }
  const admitted = stopped.filter(
    (name) => admit({ command: 'start', on: new Set([name]) }, unfinished, stateOf).does !== 'refuse',
  )
  // Start a member that an operation adds or removes only if the quorum needs it, as it may be damaged or already
  // removed.
  const names = admitted.filter((name) => !operationNodes(unfinished).includes(name))
  const suffice = names.length > 0 && checkStartQuorum(cluster, observed, new Set(names)).length === 0
  if (!suffice && admitted.length > names.length)
    return { names: admitted, line: suggest`start --on ${admitted.join(',')}` }
  if (names.some((name) => lacksAccount(reached(observed, name))))
    return { names, line: suggest`up --on ${names.join(',')}` }
  // `start` without `--on` covers all members, and would fail at one that has lost its host or its data.
  const hasObstacle =
    all.some((name) => ['without data', 'lost'].includes(stateOf(name).kind)) ||
    reachedHosts(observed).some(([name, hostState]) =>
      [runsOnDeletedData, runsOnReplacedData].some((test) => test(clusterOn(cluster, name), hostState)),
    )
  return { names, line: hasObstacle ? suggest`start --on ${names.join(',')}` : suggest`start` }
}
