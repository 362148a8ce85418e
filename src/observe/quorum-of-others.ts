import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { voters } from './members.ts'
import type { ObservedState } from './state.ts'

/** For advice about a member that is healthy now: whether the cluster will have quorum once that member is down. */
export function othersHaveQuorum(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  const all = voters(cluster, observed)
  return all.filter((voter) => voter.name !== name && voter.health === 'healthy').length >= quorumOf(all.length)
}
