import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { isAt } from '../match-members.ts'
import { memberList, memberOfNode } from '../members.ts'
import { reached, reachedHosts, type ObservedState } from '../state.ts'
import { hasWholeMember } from './member-data.ts'

/** The members in etcd's list whose hosts answer, but have no data of their own to start them with. */
export function membersWithoutData(cluster: Cluster, observed: ObservedState): NodeName[] {
  return reachedHosts(observed).flatMap(([name, host]) => {
    const isEmpty = host.process === undefined && !hasWholeMember(clusterOn(cluster, name), host)
    const isListed = memberOfNode(cluster, name, observed) !== undefined
    return (isEmpty && isListed) || copiedFrom(cluster, name, observed) !== undefined ? [name] : []
  })
}

/** A new member has no name, and needs no data, until its first start. After that, it must not start without its data. */
export function hasLostData(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  return Boolean(memberOfNode(cluster, name, observed)?.name) && membersWithoutData(cluster, observed).includes(name)
}

/** Returns the other member of whose data this host has a copy, if any. */
export function copiedFrom(cluster: Cluster, name: NodeName, observed: ObservedState): NodeName | undefined {
  const id = reached(observed, name)?.logIds?.memberId
  const member = memberList(observed)?.find((each) => each.id === id)
  const owner = member && cluster.nodes.find((other) => isAt(cluster, other, member))?.name
  if (owner === undefined || owner === name) return undefined
  const theirs = reached(observed, owner)
  const idOfOwner = theirs?.etcd?.status?.memberId ?? theirs?.logIds?.memberId
  // If the owner's host has other data, the addresses in the inventory differ from those in etcd, and nothing was
  // copied.
  return idOfOwner === undefined || idOfOwner === id ? owner : undefined
}
