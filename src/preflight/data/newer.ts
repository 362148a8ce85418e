import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { atLeast } from '#etcd/releases/versions.ts'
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
  const { data } = clusterOn(cluster, node).paths
  const { etcdctl, etcdutl } = layoutOf(cluster)
  const tool = atLeast(cluster.version, '3.5') ? etcdutl : etcdctl
  const names = listed.map(({ name, id }) => name || id).join(', ')
  const [serving, host] =
    reachedHosts(observed).find(([, on]) => isLeader(on)) ??
    reachedHosts(observed).find(([, on]) => isHealthy(on)) ??
    []
  const revision = host?.etcd?.status?.revision
  const isStopped = `[ "$(systemctl show -p MainPID ${cluster.service.name})" = MainPID=0 ]`
  return refusalOn(node.name, {
    code: 'data-may-be-newer',
    message: `etcd does not list ${node.name} as a member, but the data on this host may be newer than the cluster's`,
    tried: "compare etcd's members with the hosts that have data of this cluster",
    answered: `etcd lists only ${names}; ${unlisted.join(', ')} ${unlisted.length === 1 ? 'has' : 'have'} data too. This happens after a start with --force-new-cluster`,
    next: [
      // A running etcd locks this file, and the tool would wait for it forever.
      `compare the revisions (each may have writes that the other lacks): ${names} has ${revision ?? `the one that ${suggest`status`} shows`}; on ${node.name}: ${isStopped} && ${tool} snapshot status ${data}/member/snap/db -w table`,
      `to keep the data of ${node.name}: ${recoverLine(cluster, observed, node.name)}`,
      `to keep the data of ${names}: ${recoverLine(cluster, observed, serving)}`,
      `or keep the data of ${names} without an outage, and give up that of ${node.name}: on ${node.name}, ${isStopped} && mv ${data}/member ${data}/member.old; then ${suggest`member add ${node.name}`}`,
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
