import { placeText } from '#base/place-text.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EndpointStatus, MemberEntry } from '#etcd/etcdctl-output.ts'
import { failuresSurvived, type Health, type Voter } from '#etcd/quorum.ts'
import { placeIn } from '#etcd/reported-url.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { outsideClientUrls } from '#inventory/network/urls.ts'
import { memberAccess } from './etcdctl-shell.ts'
import { matchMembers, type MemberMatch } from './match-members.ts'
import { reached, reachedHosts, withHost, type ReachedHost, type ObservedState } from './state.ts'

/**
 * The member list that a healthy member returned last, because the list may have changed during the reading. Undefined
 * if no member returned it.
 */
export function memberList(observed: ObservedState): MemberEntry[] | undefined {
  const hosts = reachedHosts(observed)
    .filter(([, host]) => host.etcd?.members !== undefined)
    .toSorted(([, a], [, b]) => b.clock.latestMs - a.clock.latestMs)
  const newest = hosts.find(([, host]) => host.etcd?.healthy) ?? hosts[0]
  return newest?.[1].etcd?.members
}

/** The members of etcd's list, each with its node; undefined if no member reports the list. */
export function matchedMembers(cluster: Cluster, observed: ObservedState): MemberMatch[] | undefined {
  const members = memberList(observed)
  return members && matchMembers(cluster, members, reportedIds(observed))
}

/** The member ID that each node's own host reports: no renaming and no wrong address changes it. */
export function reportedIds(observed: ObservedState): Map<NodeName, string> {
  return new Map(
    reachedHosts(observed).flatMap(([name, { etcd }]) => (etcd?.status ? [[name, etcd.status.memberId]] : [])),
  )
}

/**
 * Returns undefined if etcd has no member for the node, if no member reports the member list, or if the inventory does
 * not identify the member.
 */
export function memberOfNode(cluster: Cluster, name: NodeName, observed: ObservedState): MemberEntry | undefined {
  const matches = matchedMembers(cluster, observed) ?? []
  return matches.find((match) => match.kind === 'matched' && match.node.name === name)?.member
}

/** False only if etcd reports its members, and none of them can be this node's. */
export function mayBeMember(cluster: Cluster, { name }: Pick<Node, 'name'>, observed: ObservedState): boolean {
  return matchedMembers(cluster, observed)?.some((match) => nodesOf(match).some((node) => node.name === name)) !== false
}

function nodesOf(match: MemberMatch): readonly Node[] {
  if (match.kind === 'matched') return [match.node]
  return match.kind === 'conflicting' ? match.nodes : []
}

/** Returns the voters in etcd's list under their node names, or all nodes if no member reports the list. */
export function voters(cluster: Cluster, observed: ObservedState): Voter[] {
  const matches = matchedMembers(cluster, observed)
  if (matches === undefined)
    return cluster.nodes.map(({ name }) => ({ name, health: healthWithoutList(cluster, name, observed) }))
  return matches
    .filter(({ member }) => !member.isLearner)
    .map((match) => ({ name: nameIn(cluster, matches, match), health: healthOfMember(cluster, match, observed) }))
}

export function learners(cluster: Cluster, observed: ObservedState): NodeName[] {
  const matches = matchedMembers(cluster, observed) ?? []
  return matches.filter(({ member }) => member.isLearner).map((match) => nameIn(cluster, matches, match))
}

/** Without quorum, etcd returns no member list, but each learner reports its own role. */
export function learnersLeft(observed: ObservedState): number {
  return reachedHosts(observed).filter(([, { etcd }]) => etcd?.status?.isLearner === true).length
}

/** The name that `voters` gives to this member. */
export function nameOf(cluster: Cluster, observed: ObservedState, { id }: Pick<MemberEntry, 'id'>): string {
  const matches = matchedMembers(cluster, observed) ?? []
  const match = matches.find(({ member }) => member.id === id)
  return match === undefined ? id : nameIn(cluster, matches, match)
}

/**
 * Returns the name of the member's node. For a member without a node, it returns etcd's name, or the ID if that name is
 * missing or ambiguous.
 */
function nameIn({ nodes }: Cluster, matches: readonly MemberMatch[], match: MemberMatch): string {
  if (match.kind === 'matched') return match.node.name
  const { name, id } = match.member
  const isAnothers =
    nodes.some((node) => node.name === name) || matches.some(({ member }) => member.id !== id && member.name === name)
  return name === '' || isAnothers ? id : name
}

function healthOfMember(cluster: Cluster, match: MemberMatch, observed: ObservedState): Health {
  if (match.kind === 'conflicting') return 'unknown'
  const on = hostOfMember(cluster, match, observed)
  return on === undefined ? 'unknown' : healthOf(on)
}

function healthWithoutList(cluster: Cluster, name: NodeName, observed: ObservedState): Health {
  const on = memberHost(cluster, name, observed)
  return on === undefined ? 'unknown' : healthOf(on)
}

/**
 * Returns the host of a voter, by the name that `voters` gives it. Returns undefined if the host is unreachable, or may
 * have a different member.
 */
export function memberHost(cluster: Cluster, voter: string, observed: ObservedState): ReachedHost | undefined {
  const matches = matchedMembers(cluster, observed)
  if (matches === undefined) return hostWithoutList(cluster, voter, observed)
  const match = matches.find((each) => nameIn(cluster, matches, each) === voter)
  return match && hostOfMember(cluster, match, observed)
}

function hostOfMember(cluster: Cluster, match: MemberMatch, observed: ObservedState): ReachedHost | undefined {
  const { member } = match
  // A member that is being removed has no node any more, but its host may still be observed.
  const host = match.kind === 'matched' ? match.node.name : member.name
  const isNodes = match.kind !== 'matched' && cluster.nodes.some(({ name }) => name === host)
  const on = isNodes ? undefined : reached(observed, host)
  if (on === undefined) return undefined
  const id = on.etcd?.status?.memberId
  const name = memberNameOn(cluster, on)
  const isOwn = id === undefined ? name === undefined || [host, member.name].includes(name) : id === member.id
  return isOwn ? on : undefined
}

/** Without a member list, a process belongs to one node only, even if SSH for several nodes leads to its host. */
function hostWithoutList(cluster: Cluster, name: NodeName, observed: ObservedState): ReachedHost | undefined {
  const on = reached(observed, name)
  if (on === undefined) return undefined
  const [id, own] = [on.etcd?.status?.memberId, memberNameOn(cluster, on)]
  const others = cluster.nodes.filter((node) => node.name !== name)
  const isAnothers = others.some((node) => {
    if (node.name === own) return true
    const other = reached(observed, node.name)
    if (other === undefined) return false
    const theirs = memberNameOn(cluster, other)
    const isSame = id === undefined ? own !== undefined && theirs === own : other.etcd?.status?.memberId === id
    return isSame && (own !== name || theirs === node.name)
  })
  return isAnothers ? undefined : on
}

/** The name of the member that runs on a host or would start there. */
export function memberNameOn(cluster: Cluster, { process, files }: ReachedHost): string | undefined {
  return process?.environment['ETCD_NAME'] ?? envValues(files.get(layoutOf(cluster).env)?.text ?? '')['ETCD_NAME']
}

/** Whether the host of this node is set up for its member. Then the member is no longer at any earlier address. */
export function isOnOwnHost(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  const on = reached(observed, name)
  return on !== undefined && memberNameOn(cluster, on) === name
}

/** Returns `down` only if that is certain: no process, not ready yet, or the member reports no leader. */
function healthOf(on: ReachedHost): Health {
  if (isHealthy(on)) return 'healthy'
  if (on.apart !== undefined) return 'down'
  return on.process === undefined || on.unit.active !== 'active' || isLeaderless(on) ? 'down' : 'unknown'
}

export function isHealthy(host: ReachedHost | undefined): boolean {
  return host?.etcd?.healthy === true
}

/** The member answers, and knows no leader. */
export function isLeaderless(on: ReachedHost | undefined): boolean {
  const { status, lacksLeader = false } = on?.etcd ?? {}
  return status === undefined ? lacksLeader : status.leader === undefined
}

/** The same, or the member has started without a quorum: then it answers nothing. */
export function waitsForPeers(on: ReachedHost | undefined): boolean {
  return isLeaderless(on) || (on?.unit.active === 'activating' && on.unit.sub === 'start')
}

export function isLeader(host: Pick<ReachedHost, 'etcd'>): boolean {
  const status = host.etcd?.status
  return status !== undefined && status.leader === status.memberId
}

/** The order in which members are stopped: unhealthy ones first, the leader last. */
export function turnOf(host: ReachedHost): number {
  if (!isHealthy(host)) return 0
  return isLeader(host) ? 2 : 1
}

/**
 * Returns the healthy voters for hand-over.sh, first the one that has applied most.
 * Each is a word `ID=ADDRESS:PORT`, or `ID` if its peer address is unknown. `leader` is the current leader's host or member ID.
 */
export function successorsOf(observed: ObservedState, leader: NodeName): string | undefined {
  const own = reached(observed, leader)?.etcd?.status?.memberId
  const others = reachedHosts(observed).flatMap(([name, { etcd }]) => {
    const status = etcd?.healthy === true ? etcd.status : undefined
    const isLeaders = name === leader || status?.memberId === leader || status?.memberId === own
    return status === undefined || isLeaders || status.isLearner ? [] : [{ ...status, name }]
  })
  // A member that the new leader does not reach would stop serving.
  const fails = (from: NodeName, to: NodeName): boolean =>
    (reached(observed, from)?.peerPorts?.get(to) ?? 'open') !== 'open'
  const cuts = (one: NodeName): number => others.filter(({ name }) => fails(one, name) || fails(name, one)).length
  const fewestCuts = Math.min(...others.map(({ name }) => cuts(name)))
  const words = others
    .filter(({ name }) => cuts(name) === fewestCuts)
    .toSorted((a, b) => Number(appliedBy(b) - appliedBy(a)))
    .map(({ memberId }) => {
      const place = placeIn(memberList(observed)?.find(({ id }) => id === memberId)?.peerUrls[0] ?? '')
      return place === undefined ? memberId : `${memberId}=${placeText(place)}`
    })
  return words.join(' ') || undefined
}

function appliedBy({ raftAppliedIndex, raftIndex }: EndpointStatus): bigint {
  return raftAppliedIndex ?? raftIndex
}

/** The arguments of read-member-arguments.sh. */
export function memberArguments(cluster: Cluster, node: Node): string[] {
  const deadline = String(Math.ceil(node.timeouts.startMs / 1000))
  const others = cluster.nodes
    .filter(({ name }) => name !== node.name)
    .flatMap((other) => outsideClientUrls(cluster, other))
  return [deadline, layoutOf(cluster).previousDir, others.join(','), ...memberAccess(cluster, node)]
}

export function hasQuorum(cluster: Cluster, observed: ObservedState): boolean {
  return failuresSurvived(voters(cluster, observed)) >= 0
}

/** Predicts the state after a change of etcd's member list: every member that returned the list returns the new one. */
export function withMembers(
  observed: ObservedState,
  change: (members: readonly MemberEntry[]) => MemberEntry[],
): ObservedState {
  return reachedHosts(observed).reduce(
    (state, [host]) =>
      withHost(state, host, ({ etcd }) => ({
        etcd: etcd?.members === undefined ? etcd : { ...etcd, members: change(etcd.members) },
      })),
    observed,
  )
}

/** Predicts the state after a change of a member's peer URL. */
export function withPeerUrl(observed: ObservedState, id: string, url: string): ObservedState {
  return withMembers(observed, (members) =>
    members.map((each) => (each.id === id ? { ...each, peerUrls: [url] } : each)),
  )
}

/** Whether etcd's list lacks this member. Its own answer does not count, as it may be outdated. */
export function isRemoved(id: string, observed: ObservedState): boolean {
  const others = [...observed.hosts].filter(([, on]) => on.kind !== 'reached' || on.etcd?.status?.memberId !== id)
  return memberList({ hosts: new Map(others) })?.every((member) => member.id !== id) === true
}
