import { withFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { isHealthy, isLeaderless } from '#observe/members.ts'
import { failedLinks } from '#observe/network/failed-links.ts'
import { reachedHosts, withHost, type ObservedState } from '#observe/state.ts'
import { checkRejoin } from './rejoin.ts'
import { plannedStop, type Stop } from './restart.ts'
import { checkLinksOfOthers } from './votes.ts'

/**
 * A link is the connection from one member to the peer port of another. A run first starts the members that are down,
 * and then stops others, for example to restart them. If broken links will forbid such a stop even then, this refuses
 * the run now, before those starts. `stopsIn` returns the stops that the run would make in a state.
 */
export function checkLinksAhead(
  cluster: Cluster,
  observed: ObservedState,
  stopsIn: (state: ObservedState) => readonly Stop[],
): Problem[] {
  const bestCase = withMembersBack(cluster, observed)
  // Missing connections do not count as broken links, as a start or restart may establish them.
  if (bestCase === observed || failedLinks(cluster, bestCase).every(({ cause }) => cause === 'no connection')) return []
  const [refusal] = stopsIn(bestCase).flatMap((stop) => checkLinks(cluster, stop, bestCase) ?? [])
  if (refusal === undefined) return []
  const next = [`to start the members that are down: ${suggest`start`}`, ...refusal.error.next]
  return [{ error: withFacts(refusal.error, { next }) }]
}

/**
 * Runs the two checks before a stop that concern links: the member can rejoin, and the others reach each other. The
 * remaining ones in stop-checks.ts say nothing about a predicted state.
 */
export function checkLinks(cluster: Cluster, stop: Stop, observed: ObservedState): Problem | undefined {
  const planned = plannedStop(stop)
  return checkRejoin(cluster, planned.member, observed) ?? checkLinksOfOthers(cluster, planned, observed)
}

/**
 * Predicts the best case: all unhealthy members that have their data are healthy again, except for those whose data
 * belongs to another cluster (`apart`). An unhealthy member counts as hung if it runs, and does not report that it
 * lacks a leader.
 */
function withMembersBack(cluster: Cluster, observed: ObservedState): ObservedState {
  const unread = { status: undefined, members: undefined, clusterId: undefined }
  return reachedHosts(observed)
    .filter(
      ([name, hostState]) =>
        !isHealthy(hostState) && hostState.apart === undefined && hasCompleteData(clusterOn(cluster, name), hostState),
    )
    .reduce(
      (state, [name, hostState]) =>
        withHost(
          hostState.process === undefined || isLeaderless(hostState) ? state : withoutTestsOf(name, state),
          name,
          ({ etcd = unread }) => ({
            // Forget its missing connections, as it may open them once it has a quorum.
            etcd: { ...etcd, healthy: true, trouble: '', peerConnections: [] },
          }),
        ),
      observed,
    )
}

/**
 * Forgets the tests of this member's peer port. A hung member accepts no connections, which looks like a firewall but
 * ends with its restart.
 */
function withoutTestsOf(name: NodeName, observed: ObservedState): ObservedState {
  return reachedHosts(observed).reduce(
    (state, [host, { peerPorts = [] }]) =>
      withHost(state, host, () => ({ peerPorts: new Map([...peerPorts].filter(([to]) => to !== name)) })),
    observed,
  )
}
