import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { mayBeMember } from './members.ts'
import { reached, type ObservedState } from './state.ts'
import { isVacant } from './vacant-hosts.ts'

/**
 * The nodes that `member add` has yet to add: etcd does not list them, and their hosts have no data of a member. A node
 * with data is not new, as its member may have left the others with newer data.
 */
export function newNodes(cluster: Cluster, observed: ObservedState): Node[] {
  return cluster.nodes.filter((node) => {
    const hostState = reached(observed, node.name)
    return (
      hostState !== undefined && isVacant(clusterOn(cluster, node), hostState) && !mayBeMember(cluster, node, observed)
    )
  })
}

/**
 * Limits the observed state to the hosts of these nodes. Files that an earlier member has left on another host must not
 * affect the members.
 */
export function hostsOf({ nodes }: Pick<Cluster, 'nodes'>, observed: ObservedState): ObservedState {
  return { hosts: new Map([...observed.hosts].filter(([host]) => nodes.some(({ name }) => name === host))) }
}
