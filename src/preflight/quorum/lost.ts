import { suggest } from '#base/suggest.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { lacksData } from '#observe/data/member-data.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { isHealthy, remainingLearners } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { unmounted } from '../data/missing.ts'
import { typedOperation } from '../typed-operation.ts'
import { unfinishedOperation } from '../unfinished.ts'
import { possiblyRemovedMembers } from './possibly-removed.ts'

/**
 * The advice if these hosts are permanently lost, and too few members are left for a quorum. It has no `--gone`, so
 * that `recover` asks whether they cannot start again.
 */
export function recoverAdvice(lost: readonly NodeName[]): string {
  return `if ${lost.join(' and ')} cannot be repaired, form a new cluster with the data that is left: ${suggest`recover`}`
}

/** The hosts that may be lost: nothing answers at their SSH address, and no member is connected to their member. */
export function lostHosts(cluster: Cluster, observed: ObservedState): NodeName[] {
  return cluster.nodes.map(({ name }) => name).filter((name) => mayBeLost(cluster, name, observed))
}

/** Whether no quorum can form unless a lost host returns. `known` names the members, if they differ from the nodes. */
export function isQuorumLost(cluster: Cluster, observed: ObservedState, known?: readonly NodeName[]): boolean {
  // One healthy member proves a quorum, however many hosts are unreachable: members may serve although their hosts
  // refuse the SSH login.
  if (reachedHosts(observed).some(([, hostState]) => isHealthy(hostState))) return false
  const lost = lostHosts(cluster, observed)
  const empty = emptyHosts(cluster, observed)
  // Without quorum, etcd returns no member list, so the members are estimated from the nodes. Leave out a node without
  // data, which may never have joined, and one that an unfinished operation may have removed already.
  const unsure = [...empty, ...possiblyRemovedMembers(cluster, observed)]
  const members = known ?? cluster.nodes.map(({ name }) => name).filter((name) => !unsure.includes(name))
  const remaining = members.filter((name) => !lost.includes(name) && !empty.includes(name))
  // Learners are among these members, but have no vote.
  const learners = remainingLearners(observed)
  return (
    members.some((name) => lost.includes(name)) && remaining.length - learners < quorumOf(members.length - learners)
  )
}

/** The hosts that answer, but have no data for a vote. A restore empties hosts on purpose, and fills them again. */
function emptyHosts(cluster: Cluster, observed: ObservedState): NodeName[] {
  const record = unfinishedOperation(observed, undefined)
  if (record !== undefined && typedOperation(record).name === 'restore') return []
  return reachedHosts(observed).flatMap(([name, hostState]) => {
    const hostCluster = clusterOn(cluster, name)
    return hostState.etcd?.status === undefined &&
      lacksData(hostCluster, hostState) &&
      unmounted(hostCluster, hostState).length === 0
      ? name
      : []
  })
}
