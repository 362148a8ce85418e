import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { nodesOf } from '../typed-operation.ts'
import { unfinishedOperation } from '../unfinished.ts'

/** The stopped members of an unfinished operation. Without a member list, their data may be that of a removed member. */
export function mayHaveLeft(cluster: Cluster, observed: ObservedState): NodeName[] {
  return nodesOf(unfinishedOperation(observed, undefined)).filter((name) => {
    const on = reached(observed, name)
    return on !== undefined && on.process === undefined && hasWholeMember(clusterOn(cluster, name), on)
  })
}
