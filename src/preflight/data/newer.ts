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
 * Reasons not to add an unlisted node now: `member add` would replace data that may be newer than the cluster's. A
 * member that was started with --force-new-cluster lists only itself, whatever the others had committed. The list of a
 * majority is reliable: removing a member needs quorum, so a removed member has no writes that the others lack.
 */
export function checkNewerData(cluster: Cluster, node: Node, observed: ObservedState): Problem[] {
  const unlisted = droppedNodes(cluster, observed)
  if (!unlisted.includes(node.name)) return []
  const listed = (memberList(observed) ?? []).filter(({ isLearner }) => !isLearner)
  const names = listed.map(({ name, id }) => name || id).join(', ')
  const [serving] =
    reachedHosts(observed).find(([, on]) => isLeader(on)) ??
    reachedHosts(observed).find(([, on]) => isHealthy(on)) ??
    []
  // The text is the same for all unlisted hosts, so that it is printed once.
  return refusalOn(node.name, {
    code: 'data-may-be-newer',
    message: "etcd lists no member there, but the data there may be newer than the cluster's",
    tried: "compare etcd's members with the hosts that have data of this cluster",
    answered: `etcd lists only ${names}; ${unlisted.join(', ')} ${unlisted.length === 1 ? 'has' : 'have'} data too. This happens after a start with --force-new-cluster`,
    next: [
      `each side may have writes that the other lacks; to compare them, or to keep ${names} without an outage, see "A forced member has ended the others" in ${manual('docs/emergencies.md')}`,
      ...unlisted.map((name) => `to keep the data of ${name}: ${recoverLine(cluster, observed, name)}`),
      `to keep the data of ${names}: ${recoverLine(cluster, observed, serving)}`,
    ],
  })
}

/** The hosts with data that a minority has dropped from its member list. */
export function droppedNodes(cluster: Cluster, observed: ObservedState): NodeName[] {
  const unlisted = unlistedWithData(cluster, observed)
  const listed = (memberList(observed) ?? []).filter(({ isLearner }) => !isLearner)
  return listed.length < quorumOf(listed.length + unlisted.length) ? unlisted : []
}

function unlistedWithData(cluster: Cluster, observed: ObservedState): NodeName[] {
  if (memberList(observed) === undefined) return []
  return cluster.nodes
    .filter((node) => {
      const on = reached(observed, node.name)
      if (on?.formed?.cluster !== cluster.name || !hasMemberData(clusterOn(cluster, node), on)) return false
      return !mayBeMember(cluster, node, observed)
    })
    .map(({ name }) => name)
}
