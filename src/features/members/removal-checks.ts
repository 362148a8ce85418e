import type { RemovedMember } from '#desired/state.ts'
import { asWarnings, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { checkQuorumToRemove } from '#preflight/quorum/members.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { removedHostProblems } from './removed-host.ts'

export function removing(leaves: RemovedMember): ClusterChange {
  // Skip the check for `start` and `restart`, which do not remove the member even while its removal is unfinished.
  return {
    leaves,
    check: ({ cluster, scope }, observed) =>
      scope.checks.includes('new files') ? leavingProblems(cluster, leaves, observed) : [],
  }
}

/**
 * The reasons not to remove the member now. They are checked before every change, as the health of the other members
 * may change. Problems on the member's own host are only warnings, as a member with a failed disk must be able to leave.
 * A mount in its data is refused, because the user can remove it, and it would leave the host with its keys.
 */
export function leavingProblems(cluster: Cluster, removed: RemovedMember, observed: ObservedState): Problem[] {
  const { id, name, node } = removed
  const nodes = [...withoutNode(cluster, name).nodes, ...(node === undefined ? [] : [node])]
  const hostState = reached(observed, name)
  const hostProblems =
    hostState === undefined ? [] : removedHostProblems(clusterOn(cluster, node ?? name), name, hostState, observed, id)
  return [
    ...checkQuorumToRemove({ ...cluster, nodes }, removed, observed),
    ...hostProblems.flatMap((problem) => (problem.error.code === 'mount-in-data' ? problem : asWarnings([problem]))),
  ]
}
