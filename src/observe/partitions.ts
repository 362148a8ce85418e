import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { NodeName } from '#inventory/model.ts'
import { isLeader } from './members.ts'
import {
  reachedHosts,
  withHost,
  type ObservedEtcd,
  type ObservedState,
  type ReachedHost,
  type StoredList,
} from './state.ts'

/**
 * The hosts whose members form one etcd cluster. Normally that is all of them. But a manual repair, such as
 * `--force-new-cluster` or `etcdutl snapshot restore`, can split them into several. This is not a network partition.
 */
export interface Partition {
  hosts: NodeName[]
  clusterId: string
  /** Its cluster ID differs from the one that its hosts recorded at the bootstrap, so it was restored by hand. */
  isRestored: boolean
  takesWrites: boolean
  /** Null if no member answers. */
  revision: number | null
  /** Its leader, or else the member with the highest revision. */
  newest: NodeName
}

/**
 * Groups the hosts into partitions, by what their members report or have stored. Commands work with the first
 * partition: that of the original cluster, or else the largest.
 *
 * Each host has recorded a cluster ID at its bootstrap. A host with another recorded ID has merely missed a restore, so
 * each group of hosts with one ID is examined by itself. Among the groups with a relevant host, this returns the
 * partitions of one that has split, or else of the largest.
 */
export function partitionsOf(
  observed: ObservedState,
  isRelevant: (host: NodeName) => boolean = () => true,
): Partition[] {
  const relevant = partitionsByRecordedId(observed).filter((partitions) =>
    partitions.some(({ hosts }) => hosts.some(isRelevant)),
  )
  return relevant.find((partitions) => partitions.length > 1) ?? relevant[0] ?? []
}

/**
 * Hides the answers of all partitions but the first, so that no step counts their votes, or reads their data. The real
 * answers move from the host's `etcd` to its `apart`.
 */
export function withOnePartition(observed: ObservedState): ObservedState {
  const hostsApart = partitionsByRecordedId(observed)
    .flatMap((partitions) => partitions.slice(1))
    .flatMap(({ hosts }) => hosts)
  return hostsApart.reduce(
    (state, host) => withHost(state, host, ({ etcd, apart = { etcd } }) => ({ apart, etcd: etcd && noAnswer })),
    observed,
  )
}

/** Undoes `withOnePartition`, for a command that stops the members of all partitions. */
export function withAllPartitions(observed: ObservedState): ObservedState {
  return reachedHosts(observed).reduce(
    (state, [host]) => withHost(state, host, ({ apart }) => ({ ...apart })),
    observed,
  )
}

export const apartText = 'its data belongs to another cluster than that of the others'

export function partitionsText(partitions: readonly Pick<Partition, 'hosts' | 'revision' | 'takesWrites'>[]): string {
  const each = partitions.map(({ hosts, revision, takesWrites }) => {
    const facts = [
      ...(revision === null ? [] : [`revision ${revision}`]),
      takesWrites ? 'takes writes' : 'does not serve',
    ]
    return `${hosts.join(', ')} (${facts.join(', ')})`
  })
  return `the hosts form ${partitions.length} separate clusters: ${each.join(' and ')}`
}

export function warnOfPartitions(emit: Emit, observed: ObservedState): void {
  const [first, ...others] = partitionsOf(observed).map(({ hosts }) => hosts.join(', '))
  if (others.length === 0) return
  const message = `the hosts form separate clusters: this command counts ${first}, but not ${others.join(', ')}`
  emit({ type: 'warning', code: 'other-cluster', message, next: [`to compare them: ${suggest`status`}`] })
}

/** Removes the advice of `warnOfPartitions`, for the command that it suggests. */
export function withoutPartitionsAdvice(emit: Emit): Emit {
  return (event) => emit(event.type === 'warning' && event.code === 'other-cluster' ? { ...event, next: [] } : event)
}

/** What one host shows about the cluster to which its member belongs. */
interface Report {
  host: NodeName
  /**
   * The cluster ID in the host's marker of the bootstrap. `clusterId` is the one that the member or its data has now.
   */
  recordedId: string
  clusterId: string
  memberId: string | undefined
  etcd: ObservedEtcd | undefined
  /** The IDs of the voters in its member list. Empty unless the member is healthy, and its list therefore current. */
  voters: string[]
  /** The member list in its database, which takes the place of an empty `voters`. Absent if that was not read. */
  stored: StoredList | undefined
}

function partitionsByRecordedId(observed: ObservedState): Partition[][] {
  const reports = reachedHosts(observed).flatMap(([host, hostState]) => reportOf(host, hostState) ?? [])
  const sorted = reports.toSorted((a, b) => a.host.localeCompare(b.host))
  return [...Map.groupBy(sorted, ({ recordedId }) => recordedId).values()].toSorted(largestFirst).map(partitionsAmong)
}

function partitionsAmong(reports: readonly Report[]): Partition[] {
  const groups: Report[][] = []
  // A member without a list fits every group with its cluster ID, and joins the first. Sort so that this is the group
  // with the longest list.
  const longestListFirst = (a: Report, b: Report): number =>
    b.voters.length - a.voters.length || (b.stored?.voters.length ?? 0) - (a.stored?.voters.length ?? 0)
  for (const report of reports.toSorted(longestListFirst)) {
    const group = groups.find((each) => each.every((other) => belongTogether(report, other)))
    if (group === undefined) groups.push([report])
    else group.push(report)
  }
  return groups
    .toSorted(largestFirst)
    .flatMap((group) => toPartition(group) ?? [])
    .toSorted((a, b) => Number(a.isRestored) - Number(b.isRestored))
}

function reportOf(host: NodeName, hostState: ReachedHost): Report | undefined {
  const { etcd } = hostState.apart ?? hostState
  const clusterId = etcd?.clusterId ?? hostState.logIds?.clusterId
  if (hostState.formed === undefined || clusterId === undefined) return undefined
  const members = etcd?.healthy === true ? (etcd.members ?? []) : []
  const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id)
  return {
    host,
    recordedId: hostState.formed.clusterId,
    clusterId,
    memberId: (etcd?.status ?? hostState.logIds)?.memberId,
    etcd,
    voters,
    stored: voters.length > 0 ? undefined : hostState.storedList,
  }
}

/**
 * Whether two members belong to one cluster. Equal cluster IDs do not prove it, because `--force-new-cluster` keeps the
 * ID. So the member lists are compared too. They may differ a little if a member was added or removed between the two
 * answers, but never by a majority.
 */
function belongTogether(one: Report, other: Report): boolean {
  // Hosts that were each restored with etcdutl's defaults are separate clusters, but have the same cluster ID and the
  // same member ID.
  const areTwins = one.clusterId !== one.recordedId && one.memberId !== undefined && one.memberId === other.memberId
  return (
    !areTwins &&
    one.clusterId === other.clusterId &&
    !lacksMajority(one.voters, other.voters) &&
    !lacksMajority(other.voters, one.voters) &&
    !expels(one, other) &&
    !expels(other, one)
  )
}

/**
 * Whether the first member's stored list names the other's members as removed, as after `--force-new-cluster`. If it
 * were started, it would make them exit. Data that is merely outdated cannot name a serving voter as removed, because
 * etcd never reuses an ID. If the other list is only a stored one too, the removal may have been a normal one, so it
 * counts only if a majority is missing.
 */
function expels({ stored }: Report, other: Report): boolean {
  if (stored === undefined) return false
  if (other.stored === undefined) return other.voters.some((id) => stored.removed.includes(id))
  return stored.removed.includes(other.memberId ?? '') && lacksMajority(stored.voters, other.stored.voters)
}

/**
 * Whether a majority of the members in `otherList` are missing from `list`. An empty list is unknown, and lacks none.
 */
function lacksMajority(list: readonly string[], otherList: readonly string[]): boolean {
  return list.length > 0 && otherList.filter((id) => !list.includes(id)).length >= quorumOf(otherList.length)
}

function toPartition(group: readonly Report[]): Partition | undefined {
  const revisionOf = ({ etcd }: Report): number => Number(etcd?.status?.revision ?? 0)
  const newest = group.find(isLeader) ?? group.toSorted((a, b) => revisionOf(b) - revisionOf(a))[0]
  return (
    newest && {
      hosts: group.map(({ host }) => host).toSorted(),
      clusterId: newest.clusterId,
      isRestored: newest.clusterId !== newest.recordedId,
      takesWrites: group.some(({ etcd }) => etcd?.healthy === true),
      revision: Math.max(...group.map(revisionOf)) || null,
      newest: newest.host,
    }
  )
}

function largestFirst(a: readonly Report[], b: readonly Report[]): number {
  return b.length - a.length
}

const noAnswer: ObservedEtcd = {
  healthy: false,
  status: undefined,
  members: undefined,
  clusterId: undefined,
  trouble: apartText,
}
