import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { isAt } from '#observe/match-members.ts'
import { memberList } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'

/**
 * Hosts with a copy of another member's data. etcd would start with the ID of that member, so it never becomes healthy,
 * and gives that member its own name in the member list.
 */
export function checkCopiedData(cluster: Cluster, observed: ObservedState): Problem[] {
  const members = memberList(observed) ?? []
  return cluster.nodes.flatMap((node) => {
    const id = reached(observed, node.name)?.logIds?.memberId
    const member = members.find((each) => each.id === id)
    const owner = member && cluster.nodes.find((other) => isAt(cluster, other, member))
    if (owner === undefined || owner === node) return []
    const theirs = reached(observed, owner.name)
    const idOfOwner = theirs?.etcd?.status?.memberId ?? theirs?.logIds?.memberId
    // If the owner's host has other data, the addresses in the inventory differ from those in etcd, and nothing was
    // copied.
    if (idOfOwner !== undefined && idOfOwner !== id) return []
    return refusalOn(node.name, {
      code: 'data-copied',
      message: `${node.name} has a copy of ${owner.name}'s data, with which it cannot be a member`,
      tried: 'read the member ID in the data',
      next: `let it copy the data of the cluster as a new member: ${suggest`member replace ${node.name}`}`,
    })
  })
}
