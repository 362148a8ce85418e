import { suggest } from '#base/suggest.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { lacksData } from '#observe/data/member-data.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { isHealthy, learnersLeft } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { unmounted } from '../data/missing.ts'
import { typedOperation } from '../typed-operation.ts'
import { unfinishedOperation } from '../unfinished.ts'
import { possiblyRemovedMembers } from './possibly-removed.ts'

/** The advice if these hosts are permanently lost, and too few members are left for a quorum. */
export function recoverAdvice(lost: readonly NodeName[]): string {
  return `if ${lost.join(' and ')} cannot be repaired, form a new cluster with the data that is left: ${suggest`recover --gone ${lost.join(',')}`}`
}

export function lostHosts(cluster: Cluster, observed: ObservedState): NodeName[] {
  return cluster.nodes.map(({ name }) => name).filter((name) => mayBeLost(cluster, name, observed))
}

/** Whether no quorum can form unless a lost host returns. `known` names the members, if they differ from the nodes. */
export function isQuorumLost(cluster: Cluster, observed: ObservedState, known?: readonly NodeName[]): boolean {
  // Members may serve although their hosts refuse the login.
  if (reachedHosts(observed).some(([, on]) => isHealthy(on))) return false
  const [lost, empty] = [lostHosts(cluster, observed), emptyHosts(cluster, observed)]
  // A node without data may never have joined.
  const unsure = [...empty, ...possiblyRemovedMembers(cluster, observed)]
  const members = known ?? cluster.nodes.map(({ name }) => name).filter((name) => !unsure.includes(name))
  const left = members.filter((name) => !lost.includes(name) && !empty.includes(name))
  const learners = learnersLeft(observed)
  return members.some((name) => lost.includes(name)) && left.length - learners < quorumOf(members.length - learners)
}

/** The hosts that answer, but have no data for a vote. A restore empties hosts on purpose, and fills them again. */
function emptyHosts(cluster: Cluster, observed: ObservedState): NodeName[] {
  const record = unfinishedOperation(observed, undefined)
  if (record !== undefined && typedOperation(record).name === 'restore') return []
  return reachedHosts(observed).flatMap(([name, on]) => {
    const own = clusterOn(cluster, name)
    return on.etcd?.status === undefined && lacksData(own, on) && unmounted(own, on).length === 0 ? name : []
  })
}
