import { suggest, words } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { hasQuorum, remainingLearners } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { isQuorumLost, lostHosts, recoverAdvice } from './quorum/lost.ts'
import { repairLine } from './repairs.ts'
import { startAdvice } from './start-advice.ts'
import { admittedRepairs } from './unfinished.ts'

/**
 * Returns advice for an existing cluster in which the host `name` is unreachable, or none if its member is probably
 * alive. A host counts as lost if nothing answers at its SSH address, and no member is connected to its member. If all
 * hosts look like that, their addresses have probably changed.
 */
export function unreachableHostAdvice(cluster: Cluster, name: NodeName, observed: ObservedState): string[] {
  if (!mayBeLost(cluster, name, observed)) return []
  const lost = lostHosts(cluster, observed)
  if (lost.length === cluster.nodes.length)
    return [
      `if the hosts have new addresses: ${suggest`change-ip --map OLD=NEW,\u2026`}`,
      `if all hosts are permanently lost: enter new ones in the inventory, then ${suggest`recover --from SNAPSHOT`}`,
    ]
  if (isQuorumLost(cluster, observed)) return [recoverAdvice(lost)]
  const repairs = admittedRepairs(cluster, name, observed).map(repairLine).join(', or ')
  if (repairs === '') return []
  if (hasQuorum(cluster, observed)) return [`if the host is permanently lost: ${repairs}`]
  const { names, line } = startAdvice(cluster, observed)
  return [
    ...(names.length === 0 ? [] : [`start the other members first: ${line}`]),
    `once the others have a quorum, if the host is permanently lost: ${repairs}`,
  ]
}

/**
 * Warns of a lost quorum in `status`, which would otherwise list only the individual hosts. `voters` names the members,
 * if they differ from the nodes.
 */
export function lostQuorumProblems(cluster: Cluster, observed: ObservedState, voters?: readonly NodeName[]): Problem[] {
  const lost = lostHosts(cluster, observed)
  // Only a cluster that exists can lose its quorum. A running learner proves that it exists, and so does a host's
  // marker of the bootstrap (`formed`).
  const isFormed =
    remainingLearners(observed) > 0 || reachedHosts(observed).some(([, { formed }]) => formed !== undefined)
  if (!isFormed || !isQuorumLost(cluster, observed, voters)) return []
  return [
    warningOn(lost.join(', '), { message: 'the other members are too few for a quorum', next: recoverAdvice(lost) }),
  ]
}

/**
 * The `recover` command that bootstraps a new cluster with the data of `from`. It has no `--gone`, so that it asks
 * whether lost hosts cannot start again.
 */
export function recoverLine(from: NodeName | undefined): string {
  return suggest`recover ${from !== undefined && words`--from ${from}`}`
}
