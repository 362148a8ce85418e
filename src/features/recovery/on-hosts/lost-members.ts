import { suggest, words } from '#base/suggest.ts'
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
import type { Restoration } from '../restore/recorded.ts'

type Store = { records: Pick<ClusterRecords, 'formed'> } | undefined

/**
 * Whether the first member may have acknowledged writes. `pki/` records the new cluster before that member can start,
 * so this is known without its host. The hosts count too, as `pki/` may be an older copy.
 */
export function mayHaveServed(
  { clusterId, onHost }: Pick<Restoration, 'clusterId' | 'onHost'>,
  store: Store,
  observed: ObservedState,
): boolean {
  const records = [store?.records.formed, ...reachedHosts(observed).map(([, { formed }]) => formed)]
  return onHost !== undefined && records.some((formed) => formed !== undefined && formed.clusterId !== clusterId)
}

/**
 * Returns the members that a restored cluster has lost, together with its quorum, before all members had joined.
 * `cluster` must be the whole inventory.
 */
export function lostMembers(
  cluster: Cluster,
  recorded: Pick<Restoration, 'clusterId' | 'onHost' | 'gone'>,
  store: Store,
  observed: ObservedState,
): NodeName[] {
  if (!mayHaveServed(recorded, store, observed) || reachedHosts(observed).some(([, on]) => isHealthy(on))) return []
  const members = [recorded.onHost?.host ?? '', ...(store?.records.formed?.members ?? []).map(({ name }) => name)]
  const nodes = cluster.nodes
    .map(({ name }) => name)
    .filter((name) => reached(observed, name) !== undefined || !recorded.gone.some((each) => each.name === name))
  return [...new Set([...members, ...nodes])].toSorted().filter((name) => {
    const on = reached(observed, name)
    if (on === undefined) return true
    const hadData = members.includes(name) || on.files.has(layoutOf(cluster).wasReady)
    return hadData && lacksData(clusterOn(cluster, name), on)
  })
}

/**
 * Like `lostMembers`, but returns none if stopped members can bring the quorum back. Only their databases show whether
 * the lost hosts had a vote already.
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
  const left = voters.flatMap(({ node, id }) => {
    const on = node === undefined || lost.includes(node) ? undefined : reached(observed, node)
    return on !== undefined && (on.etcd?.status ?? on.logIds)?.memberId === id ? [on] : []
  })
  // A member that has been started in vain proves the list wrong, or its data damaged.
  return left.length >= quorumOf(voters.length) && left.some(({ unit }) => unit.active === 'inactive')
}

/** A second restore of the same data would drop every write since the first. */
export function checkNoneLost(lost: readonly NodeName[], observed: ObservedState): Problem[] {
  if (lost.length === 0) return []
  const silent = lost.filter((name) => reached(observed, name) === undefined)
  const recover = suggest`recover ${silent.length > 0 && words`--gone ${silent.join(',')}`}`
  return refusal({
    code: 'restored-member-lost',
    message:
      'the new cluster has lost its quorum before all members had joined; it may have accepted writes, so it is not restored again',
    tried: 'look for a member that serves',
    answered: lost
      .map((name) => `${name} ${silent.includes(name) ? 'cannot be reached' : 'has lost its data'}`)
      .join('\n'),
    next: [
      'if that can be repaired, do it and run the same command again: then no write is lost',
      `otherwise form a new cluster with the newest data that is left: ${recover}`,
    ],
  })
}
