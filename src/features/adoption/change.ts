import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { heldData } from '#observe/foreign/held-data.ts'
import type { ObservedHost } from '#observe/state.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { singleChange } from '#session/stages/scope.ts'

/** Converts members that another tool has set up, or returns them to it. */
export const adopting = { scope: singleChange, correct: withoutReturned } as const satisfies ClusterChange

/** Hides the etcd that `adopt --revert` has just started, so that preflight does not report it as a foreign process. */
function withoutReturned(cluster: Cluster, name: NodeName, hostState: ObservedHost): ObservedHost {
  if (hostState.kind !== 'reached' || hostState.process !== undefined) return hostState
  const hostCluster = clusterOn(cluster, name)
  const others = hostState.others.filter((other) => heldData(hostCluster, other).length === 0)
  return others.length === hostState.others.length
    ? hostState
    : { ...hostState, isReturned: true, others, listening: [], holders: '' }
}
