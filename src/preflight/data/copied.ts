import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { copiedFrom, hasRemovedData } from '#observe/data/copied-data.ts'
import type { ObservedState } from '#observe/state.ts'
import { lostDataRepairText } from './replacement.ts'

/**
 * Hosts with a copy of another member's data. etcd would start with the ID of that member, so it never becomes healthy,
 * and gives that member its own name in the member list.
 */
export function checkCopiedData(cluster: Cluster, observed: ObservedState): Problem[] {
  return cluster.nodes.flatMap((node) => {
    const owner = copiedFrom(cluster, node.name, observed)
    if (owner === undefined && !hasRemovedData(cluster, node.name, observed)) return []
    const data = owner === undefined ? 'the data of a removed member' : `a copy of ${owner}'s data`
    return refusalOn(node.name, {
      code: 'data-copied',
      message: `${node.name} has ${data}, with which it cannot be a member`,
      tried: 'read the member ID in the data',
      next: `let it copy the data of the cluster as a new member: ${lostDataRepairText(cluster, node.name, observed)}`,
    })
  })
}
