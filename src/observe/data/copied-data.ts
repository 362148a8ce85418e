import type { Cluster, NodeName } from '#inventory/model.ts'
import { isAt } from '../match-members.ts'
import { memberList, memberOfNode } from '../members.ts'
import { reached, type ObservedState } from '../state.ts'

/** Whether the node was removed and added again by hand, while its host has kept the data of the removed member. */
export function hasRemovedData(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  const id = reached(observed, name)?.logIds?.memberId
  if (id === undefined || memberOfNode(cluster, name, observed)?.name !== '') return false
  return memberList(observed)?.every((member) => member.id !== id) === true
}

/** Returns the other member of whose data this host has a copy, if any. */
export function copiedFrom(cluster: Cluster, name: NodeName, observed: ObservedState): NodeName | undefined {
  const id = reached(observed, name)?.logIds?.memberId
  const member = memberList(observed)?.find((each) => each.id === id)
  const owner = member && cluster.nodes.find((other) => isAt(cluster, other, member))?.name
  if (owner === undefined || owner === name) return undefined
  const ownerHost = reached(observed, owner)
  const idOfOwner = ownerHost?.etcd?.status?.memberId ?? ownerHost?.logIds?.memberId
  // If the owner's host has other data, the addresses in the inventory differ from those in etcd, and nothing was
  // copied.
  return idOfOwner === undefined || idOfOwner === id ? owner : undefined
}
