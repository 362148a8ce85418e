import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { membersWithoutQuorum, type KnownMember } from '#observe/data/known-members.ts'
import { lacksData } from '#observe/data/member-data.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import type { ClusterRecords } from '#pki/cluster-records.ts'
import type { RecordedOperation } from '#session/operation/recorded.ts'
import { goneOption } from '../restore/options.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'

type Store = { records: Pick<ClusterRecords, 'formed'> } | undefined

/**
 * A restore can start a new cluster with one member, on the host `onHost`, and let the others join. This tells whether
 * that member may have started, and so may have acknowledged writes.
 *
 * The evidence is a bootstrap marker (`formed`) with another ID than that of the replaced cluster (`clusterId`). The
 * local directory `pki/` gets its marker before the member can start, so the member's host need not be reachable. The
 * hosts' markers count too, as `pki/` may be an older copy.
 */
export function mayHaveServed(
  { clusterId, onHost }: Pick<Restoration, 'clusterId' | 'onHost'>,
  store: Store,
  observed: ObservedState,
): boolean {
  const markers = [store?.records.formed, ...reachedHosts(observed).map(([, { formed }]) => formed)]
  return onHost !== undefined && markers.some((marker) => marker !== undefined && marker.clusterId !== clusterId)
}

/**
 * For an unfinished restore whose new cluster may have served, but has no healthy member now: returns the members that
 * are lost, because their host is unreachable or their data is gone. `cluster` must have all nodes of the inventory,
 * also those that have not joined yet.
 */
export function lostMembers(
  cluster: Cluster,
  recorded: Pick<Restoration, 'clusterId' | 'onHost' | 'gone'>,
  store: Store,
  observed: ObservedState,
): NodeName[] {
  if (!mayHaveServed(recorded, store, observed) || reachedHosts(observed).some(([, hostState]) => isHealthy(hostState)))
    return []
  const knownMembers = [recorded.onHost?.host ?? '', ...(store?.records.formed?.members ?? []).map(({ name }) => name)]
  // Leave out the unreachable hosts that the user had declared dead (`gone`) for this restore.
  const expectedNodes = cluster.nodes
    .map(({ name }) => name)
    .filter((name) => reached(observed, name) !== undefined || !recorded.gone.some((each) => each.name === name))
  return [...new Set([...knownMembers, ...expectedNodes])].toSorted().filter((name) => {
    const hostState = reached(observed, name)
    if (hostState === undefined) return true
    // The file `wasReady` shows that a member has once run on this host.
    const hadData = knownMembers.includes(name) || hostState.files.has(layoutOf(cluster).wasReady)
    return hadData && lacksData(clusterOn(cluster, name), hostState)
  })
}

/**
 * Like `lostMembers`, but returns none if starting the stopped members can bring the quorum back. For that it reads the
 * member list from their databases, as nothing else shows whether the lost members had a vote already.
 */
export async function lostUnlessQuorumCanReturn(
  context: ObserveContext,
  recorded: Pick<Restoration, 'clusterId' | 'onHost' | 'gone'>,
  store: Store,
  observed: ObservedState,
): Promise<NodeName[]> {
  const lost = lostMembers(context.cluster, recorded, store, observed)
  if (lost.length === 0) return []
  const members = await membersWithoutQuorum(context, observed)
  return canRegainQuorum(members ?? [], lost, observed) ? [] : lost
}

function canRegainQuorum(members: readonly KnownMember[], lost: readonly NodeName[], observed: ObservedState): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner)
  // The voters whose host still has their data, according to the running member or the IDs in its raft log.
  const remaining = voters.flatMap(({ node, id }) => {
    const hostState = node === undefined || lost.includes(node) ? undefined : reached(observed, node)
    return hostState !== undefined && (hostState.etcd?.status ?? hostState.logIds)?.memberId === id ? [hostState] : []
  })
  // Starting members helps only if one is merely stopped. If all were started and still have no quorum, the member list
  // is wrong, or their data is damaged.
  return remaining.length >= quorumOf(voters.length) && remaining.some(({ unit }) => unit.active === 'inactive')
}

/**
 * Refuses to resume a restore whose new cluster has lost members. Restoring the same data again would drop every write
 * since.
 */
export function checkNoneLost(lost: readonly NodeName[], observed: ObservedState): Problem[] {
  if (lost.length === 0) return []
  const unreachable = lost.filter((name) => reached(observed, name) === undefined)
  const recover = suggest`recover ${goneOption(unreachable)}`
  return refusal({
    code: 'restored-member-lost',
    message:
      'the new cluster has lost its quorum before all members had joined; it may have accepted writes, so it is not restored again',
    tried: 'look for a member that serves',
    answered: lost
      .map((name) => `${name} ${unreachable.includes(name) ? 'cannot be reached' : 'has lost its data'}`)
      .join('\n'),
    next: [
      'if that can be repaired, do it and run the same command again: then no write is lost',
      `otherwise ${unreachable.length > 0 ? `make sure that ${unreachable.join(', ')} cannot start again, and ` : ''}form a new cluster with the newest data that is left: ${recover}`,
    ],
  })
}

/** Tells `status` of a restore that `checkNoneLost` would refuse. A host that does not answer may still return. */
export const recordedSnapshotRestore = {
  // Only the command itself has the data that its stages need.
  stages: () => Promise.resolve(undefined),
  async deadEnd(context, record, observed) {
    const store = await context.state.openPki().catch(() => undefined)
    const lost = await lostUnlessQuorumCanReturn(context, restorationOf(record), store, observed)
    if (lost.length === 0 || lost.some((name) => reached(observed, name) === undefined)) return undefined
    const why = `the new cluster has lost its quorum with the data of ${lost.join(', ')}; unless that data can be put back, only a recovery ends this`
    return { why, finish: suggest`recover` }
  },
} satisfies RecordedOperation
