import { quorumOf, votesWithout } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { linkedVoters } from './network/failed-links.ts'
import type { ObservedState } from './state.ts'

/** For advice about a member that is healthy now: whether the cluster will have quorum once that member is down. */
export function othersHaveQuorum(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  const all = linkedVoters(cluster, observed)
  return votesWithout([name], all) >= quorumOf(all.length)
}
