import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { isAddress } from '#inventory/network/address.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { mayBeMember } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'

/**
 * Returns true if a member would connect to its own host instead of its peer. If both members have loopback addresses,
 * they are taken to be connected by tunnels.
 */
export function leadsBack(from: Node, to: Node): boolean {
  return isLoopbackHost(to.peer.address) && !isLoopbackHost(from.peer.address)
}

/** A cluster that began as a single member may still be at a loopback address, where no new member can reach it. */
export function checkMembersReachable(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const node = cluster.nodes.find((each) => each.name === name)
  const members = cluster.nodes.filter((each) => each.name !== name && mayBeMember(cluster, each, observed))
  return members.flatMap((member) =>
    node !== undefined && leadsBack(node, member)
      ? refusalOn(member.name, {
          code: 'member-at-loopback',
          message: `${member.name} is at ${member.peer.address}, where ${name} cannot reach it`,
          tried: 'compare the addresses in the inventory',
          next: suggest`change-ip ${member.name} ${addressOutside(member, observed)}`,
        })
      : [],
  )
}

function addressOutside({ name, ssh }: Node, observed: ObservedState): string {
  const hasSshAddress = reached(observed, name)?.addresses.some(({ address }) => address === ssh.host) === true
  return hasSshAddress && isAddress(ssh.host) && !isLoopbackHost(ssh.host) ? ssh.host : 'ADDRESS'
}
