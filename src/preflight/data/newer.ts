import { manual } from '#base/manual.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { isHealthy, isLeader, mayBeMember, memberList } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { recoverLine } from '../lost-host.ts'

/**
 * Refuses to add a node that has data of this cluster but is not in etcd's member list, if that data may be newer than
 * the cluster's: `member add` would replace it. This happens if another member was started with --force-new-cluster, as
 * it then lists only itself, whatever the others had committed. A list with a majority of the nodes is no such risk: a
 * normal removal needs quorum, so a removed member has no writes that the others lack.
 */
export function checkNewerData(cluster: Cluster, node: Node, observed: ObservedState): Problem[] {
  const unlisted = droppedNodes(cluster, observed)
  if (!unlisted.includes(node.name)) return []
  const listed = (memberList(observed) ?? []).filter(({ isLearner }) => !isLearner)
  const names = listed.map(({ name, id }) => name || id).join(', ')
  const [serving] =
    reachedHosts(observed).find(([, hostState]) => isLeader(hostState)) ??
    reachedHosts(observed).find(([, hostState]) => isHealthy(hostState)) ??
    []
  // The text is the same for all unlisted hosts, so that it is printed once.
  return refusalOn(node.name, {
    code: 'data-may-be-newer',
    message: "etcd lists no member there, but the data there may be newer than the cluster's",
    tried: "compare etcd's members with the hosts that have data of this cluster",
    answered: `etcd lists only ${names}; ${unlisted.join(', ')} ${unlisted.length === 1 ? 'has' : 'have'} data too. This happens after a start with --force-new-cluster`,
    next: [
      `each side may have writes that the other lacks; to compare them, or to keep ${names} without an outage, see "A forced member has ended the others" in ${manual('docs/emergencies.md')}`,
      ...unlisted.map((name) => `to keep the data of ${name}: ${recoverLine(name)}`),
      `to keep the data of ${names}: ${recoverLine(serving)}`,
    ],
  })
}

/**
 * Returns the nodes that have data of this cluster but are missing from etcd's member list, if the listed voters are no
 * majority of both groups together. For example, etcd lists only node1, while node2 and node3 have data too.
 */
export function droppedNodes(cluster: Cluster, observed: ObservedState): NodeName[] {
  const unlisted = unlistedWithData(cluster, observed)
  const listed = (memberList(observed) ?? []).filter(({ isLearner }) => !isLearner)
  return listed.length < quorumOf(listed.length + unlisted.length) ? unlisted : []
}

function unlistedWithData(cluster: Cluster, observed: ObservedState): NodeName[] {
  if (memberList(observed) === undefined) return []
  return cluster.nodes
    .filter((node) => {
      const hostState = reached(observed, node.name)
      // `formed` is the marker of the cluster that was bootstrapped on this host.
      if (hostState?.formed?.cluster !== cluster.name || !hasMemberData(clusterOn(cluster, node), hostState))
        return false
      return !mayBeMember(cluster, node, observed)
    })
    .map(({ name }) => name)
}
