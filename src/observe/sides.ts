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

/** The hosts whose members form one cluster. After a repair with etcd's own tools, there can be several. */
export interface Side {
  hosts: NodeName[]
  clusterId: string
  /** It has another ID than the cluster that was set up on these hosts. */
  isRestored: boolean
  takesWrites: boolean
  /** Null if no member answers. */
  revision: number | null
  /** Its leader, or else the member with the highest revision. */
  newest: NodeName
}

/**
 * Groups the hosts by what their members report, or have stored. The first side is the one that commands work with: that
 * of the original cluster, or else the largest. Only hosts on which we have recorded the same cluster ID are compared, as
 * the others have missed a restore. Among the hosts that are meant, it returns a group that has split, or else the largest.
 */
export function sidesOf(observed: ObservedState, isMeant: (host: NodeName) => boolean = () => true): Side[] {
  const meant = sidesByMarker(observed).filter((sides) => sides.some(({ hosts }) => hosts.some(isMeant)))
  return meant.find((sides) => sides.length > 1) ?? meant[0] ?? []
}

/** Hides the answers of all sides but the first, so that no step counts their votes, or reads their data. */
export function withOneSide(observed: ObservedState): ObservedState {
  const odd = sidesByMarker(observed)
    .flatMap((sides) => sides.slice(1))
    .flatMap(({ hosts }) => hosts)
  return odd.reduce(
    (state, host) => withHost(state, host, ({ etcd, apart = { etcd } }) => ({ apart, etcd: etcd && noAnswer })),
    observed,
  )
}

/** Undoes `withOneSide`, for a command that ends all sides. */
export function withAllSides(observed: ObservedState): ObservedState {
  return reachedHosts(observed).reduce(
    (state, [host]) => withHost(state, host, ({ apart }) => ({ ...apart })),
    observed,
  )
}

export const apartText = 'its data belongs to another cluster than that of the others'

export function sidesText(sides: readonly Pick<Side, 'hosts' | 'revision' | 'takesWrites'>[]): string {
  const each = sides.map(({ hosts, revision, takesWrites }) => {
    const facts = [
      ...(revision === null ? [] : [`revision ${revision}`]),
      takesWrites ? 'takes writes' : 'does not serve',
    ]
    return `${hosts.join(', ')} (${facts.join(', ')})`
  })
  return `the hosts form ${sides.length} separate clusters: ${each.join(' and ')}`
}

export function warnOfSides(emit: Emit, observed: ObservedState): void {
  const [first, ...others] = sidesOf(observed).map(({ hosts }) => hosts.join(', '))
  if (others.length === 0) return
  const message = `the hosts form separate clusters: this command counts ${first}, but not ${others.join(', ')}`
  emit({ type: 'warning', code: 'other-cluster', message, next: [`to compare them: ${suggest`status`}`] })
}

/** Removes the advice of `warnOfSides`, for the command that it suggests. */
export function withoutSidesAdvice(emit: Emit): Emit {
  return (event) => emit(event.type === 'warning' && event.code === 'other-cluster' ? { ...event, next: [] } : event)
}

interface Report {
  host: NodeName
  formedId: string
  clusterId: string
  memberId: string | undefined
  etcd: ObservedEtcd | undefined
  /** Empty unless a quorum has confirmed the list. */
  voters: string[]
  /** Absent if a quorum has confirmed its list, or if its database was not read. */
  stored: StoredList | undefined
}

function sidesByMarker(observed: ObservedState): Side[][] {
  const reports = reachedHosts(observed).flatMap(([host, on]) => reportOf(host, on) ?? [])
  const sorted = reports.toSorted((a, b) => a.host.localeCompare(b.host))
  return [...Map.groupBy(sorted, ({ formedId }) => formedId).values()].toSorted(largestFirst).map(sidesAmong)
}

function sidesAmong(reports: readonly Report[]): Side[] {
  const groups: Report[][] = []
  // A member without a list joins the first group of its ID, which must be that with the longest list.
  const byList = (a: Report, b: Report): number =>
    b.voters.length - a.voters.length || (b.stored?.voters.length ?? 0) - (a.stored?.voters.length ?? 0)
  for (const report of reports.toSorted(byList)) {
    const group = groups.find((each) => each.every((other) => belongTogether(report, other)))
    if (group === undefined) groups.push([report])
    else group.push(report)
  }
  return groups
    .toSorted(largestFirst)
    .flatMap((group) => sideOf(group) ?? [])
    .toSorted((a, b) => Number(a.isRestored) - Number(b.isRestored))
}

function reportOf(host: NodeName, on: ReachedHost): Report | undefined {
  const { etcd } = on.apart ?? on
  const clusterId = etcd?.clusterId ?? on.logIds?.clusterId
  if (on.formed === undefined || clusterId === undefined) return undefined
  const members = etcd?.healthy === true ? (etcd.members ?? []) : []
  const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id)
  return {
    host,
    formedId: on.formed.clusterId,
    clusterId,
    memberId: (etcd?.status ?? on.logIds)?.memberId,
    etcd,
    voters,
    stored: voters.length > 0 ? undefined : on.storedList,
  }
}

/** `--force-new-cluster` keeps the ID. A change of members between two answers never removes a majority. */
function belongTogether(one: Report, other: Report): boolean {
  // A restore with etcdutl's defaults gives the same IDs on every host.
  const areTwins = one.clusterId !== one.formedId && one.memberId !== undefined && one.memberId === other.memberId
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
 * Whether a start with the stored list would end the other member. An ID never returns, so data that is only outdated
 * has removed no serving voter. Between two stored lists, only one that lacks a majority shows a forced removal.
 */
function expels({ stored }: Report, other: Report): boolean {
  if (stored === undefined) return false
  if (other.stored === undefined) return other.voters.some((id) => stored.removed.includes(id))
  return stored.removed.includes(other.memberId ?? '') && lacksMajority(stored.voters, other.stored.voters)
}

function lacksMajority(list: readonly string[], of: readonly string[]): boolean {
  return list.length > 0 && of.filter((id) => !list.includes(id)).length >= quorumOf(of.length)
}

function sideOf(group: readonly Report[]): Side | undefined {
  const revisionOf = ({ etcd }: Report): number => Number(etcd?.status?.revision ?? 0)
  const newest = group.find(isLeader) ?? group.toSorted((a, b) => revisionOf(b) - revisionOf(a))[0]
  return (
    newest && {
      hosts: group.map(({ host }) => host).toSorted(),
      clusterId: newest.clusterId,
      isRestored: newest.clusterId !== newest.formedId,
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
