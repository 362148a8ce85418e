import { suggest, words } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { hasQuorum, learnersLeft } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { isQuorumLost, lostHosts, recoverAdvice } from './quorum/lost.ts'
import { repairLine } from './repairs.ts'
import { startAdvice } from './start-advice.ts'
import { repairsNow } from './unfinished.ts'

/** Returns advice for a formed cluster with an unreadable host. If no host answers, the addresses probably changed. */
export function waysWithout(cluster: Cluster, name: NodeName, observed: ObservedState): string[] {
  if (!mayBeLost(cluster, name, observed)) return []
  const lost = lostHosts(cluster, observed)
  if (lost.length === cluster.nodes.length)
    return [
      `if the hosts have new addresses: ${suggest`change-ip --map OLD=NEW,\u2026`}`,
      `if all hosts are permanently lost: enter new ones in the inventory, then ${suggest`recover --gone ${lost.join(',')} --from SNAPSHOT`}`,
    ]
  if (isQuorumLost(cluster, observed)) return [recoverAdvice(lost)]
  const repairs = repairsNow(cluster, name, observed).map(repairLine).join(', or ')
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
  const isFormed = learnersLeft(observed) > 0 || reachedHosts(observed).some(([, { formed }]) => formed !== undefined)
  if (!isFormed || !isQuorumLost(cluster, observed, voters)) return []
  return [
    warningOn(lost.join(', '), { message: 'the other members are too few for a quorum', next: recoverAdvice(lost) }),
  ]
}

/** The command that forms a new cluster, with the data of `from` or else with the newest. `alsoGone`: members without a node. */
export function recoverLine(
  cluster: Cluster,
  observed: ObservedState,
  from?: NodeName,
  alsoGone: readonly string[] = [],
): string {
  const gone = [...lostHosts(cluster, observed), ...alsoGone]
  return suggest`recover ${gone.length > 0 && words`--gone ${gone.join(',')}`} ${from !== undefined && words`--from ${from}`}`
}
