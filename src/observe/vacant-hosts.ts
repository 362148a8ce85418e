import type { Problem } from '#engine/problem.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { InventoryMistake } from '#inventory/mistake.ts'
import type { Cluster, HostCluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from './data/member-data.ts'
import { nodeKeyLocation } from './identity.ts'
import { isAt } from './match-members.ts'
import { matchedMembers } from './members.ts'
import { reached, type ObservedState, type ReachedHost } from './state.ts'

/**
 * A node whose host has neither the process nor the data of its member. etcd lists that member at another address,
 * where no command reaches it.
 */
export interface VacantHost {
  node: Node
  member: MemberEntry
}

export function vacantHosts(cluster: Cluster, observed: ObservedState): VacantHost[] {
  return (matchedMembers(cluster, observed) ?? []).flatMap((match) => {
    if (match.kind !== 'matched' || isAt(cluster, match.node, match.member)) return []
    const hostState = reached(observed, match.node.name)
    return hostState !== undefined && isVacant(clusterOn(cluster, match.node), hostState)
      ? [{ node: match.node, member: match.member }]
      : []
  })
}

export function isVacant(cluster: HostCluster, hostState: ReachedHost): boolean {
  return (
    hostState.process === undefined && !hasMemberData(cluster, hostState) && !hostState.dataEntries.includes('member')
  )
}

/** `otherwise` is the advice for the case that the address in the inventory is correct. */
export function vacantHostProblem(cluster: Cluster, { node, member }: VacantHost, otherwise: string): Problem {
  const { name } = node
  return {
    error: new InventoryMistake({
      place: nodeKeyLocation(cluster, node),
      code: 'host-without-data',
      message: `the host that answers has no data of ${name}: etcd has this member at ${member.peerUrls.join(', ')}`,
      host: name,
      tried: "compare etcd's members with the inventory",
      next: [`correct the address of ${name}`, otherwise],
    }),
  }
}
