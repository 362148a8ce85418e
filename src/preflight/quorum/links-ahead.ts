import { withFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { isHealthy, isLeaderless } from '#observe/members.ts'
import { failedLinks } from '#observe/network/failed-links.ts'
import { reachedHosts, withHost, type ObservedState } from '#observe/state.ts'
import { guardLinks, type Stop } from './restart.ts'

/**
 * Refuses the stops that broken links forbid even after the run has started all members that are down. The quorum check
 * would find that only after these starts. `stopsIn` returns the stops that the run would make in a state.
 */
export function checkLinksAhead(
  cluster: Cluster,
  observed: ObservedState,
  stopsIn: (state: ObservedState) => readonly Stop[],
): Problem[] {
  const best = withMembersBack(cluster, observed)
  // A start or restart may give a member the connections that it lacks.
  if (best === observed || failedLinks(cluster, best).every(({ cause }) => cause === 'no connection')) return []
  const [refusal] = stopsIn(best).flatMap((stop) => guardLinks(cluster, stop, best) ?? [])
  if (refusal === undefined) return []
  const next = [`to start the members that are down: ${suggest`start`}`, ...refusal.error.next]
  return [{ error: withFacts(refusal.error, { next }) }]
}

function withMembersBack(cluster: Cluster, observed: ObservedState): ObservedState {
  const unread = { status: undefined, members: undefined, clusterId: undefined }
  return reachedHosts(observed)
    .filter(([name, on]) => !isHealthy(on) && on.apart === undefined && hasWholeMember(clusterOn(cluster, name), on))
    .reduce(
      (state, [name, on]) =>
        withHost(
          on.process === undefined || isLeaderless(on) ? state : withoutTestsOf(name, state),
          name,
          ({ etcd = unread }) => ({
            // The connections that it lacks now may come with its quorum.
            etcd: { ...etcd, healthy: true, trouble: '', peerConnections: [] },
          }),
        ),
      observed,
    )
}

/** A member that hangs accepts no connections. That looks like a firewall, but ends with its restart. */
function withoutTestsOf(name: NodeName, observed: ObservedState): ObservedState {
  return reachedHosts(observed).reduce(
    (state, [host, { peerPorts = [] }]) =>
      withHost(state, host, () => ({ peerPorts: new Map([...peerPorts].filter(([to]) => to !== name)) })),
    observed,
  )
}
