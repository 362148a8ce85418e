import { socketAddressText } from '#base/place-text.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EndpointStatus, MemberEntry } from '#etcd/etcdctl-output.ts'
import { failuresSurvived, type VoterHealth, type Voter } from '#etcd/quorum.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { outsideClientUrls } from '#inventory/network/urls.ts'
import { memberAccess } from './etcdctl-shell.ts'
import { matchMembers, type MemberMatch } from './match-members.ts'
import { reached, reachedHosts, withHost, type ReachedHost, type ObservedState } from './state.ts'

/**
 * Returns etcd's member list. It may change while the hosts are read, so this takes the latest answer, preferably of a
 * healthy member. Undefined if no member returned it.
 */
export function memberList(observed: ObservedState): MemberEntry[] | undefined {
  const hosts = reachedHosts(observed)
    .filter(([, host]) => host.etcd?.members !== undefined)
    .toSorted(([, a], [, b]) => b.clock.latestMs - a.clock.latestMs)
  const newest = hosts.find(([, host]) => host.etcd?.healthy) ?? hosts[0]
  return newest?.[1].etcd?.members
}

/**
 * Pairs each member of etcd's list with its node in the inventory. A match is `matched` if it has exactly one node, and
 * `conflicting` if the inventory is ambiguous. Undefined if no member reports the list.
 */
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

/** Counts the learners by their own status, which also works without quorum, when etcd returns no member list. */
export function remainingLearners(observed: ObservedState): number {
  return reachedHosts(observed).filter(([, { etcd }]) => etcd?.status?.isLearner === true).length
}

/** The name that `voters` gives to this member. */
export function voterName(cluster: Cluster, observed: ObservedState, { id }: Pick<MemberEntry, 'id'>): string {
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
  const isAmbiguous =
    nodes.some((node) => node.name === name) || matches.some(({ member }) => member.id !== id && member.name === name)
  return name === '' || isAmbiguous ? id : name
}

function healthOfMember(cluster: Cluster, match: MemberMatch, observed: ObservedState): VoterHealth {
  if (match.kind === 'conflicting') return 'unknown'
  const hostState = hostOfMember(cluster, match, observed)
  return hostState === undefined ? 'unknown' : healthOf(hostState)
}

function healthWithoutList(cluster: Cluster, name: NodeName, observed: ObservedState): VoterHealth {
  const hostState = memberHost(cluster, name, observed)
  return hostState === undefined ? 'unknown' : healthOf(hostState)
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
  // A member that is being removed has no node any more, but its host may still be observed under the member's name. If
  // a node has that name, though, the host is that node's.
  const hostName = match.kind === 'matched' ? match.node.name : member.name
  const isHostOfOtherNode = match.kind !== 'matched' && cluster.nodes.some(({ name }) => name === hostName)
  const hostState = isHostOfOtherNode ? undefined : reached(observed, hostName)
  if (hostState === undefined) return undefined
  const id = hostState.etcd?.status?.memberId
  const name = memberNameOn(cluster, hostState)
  // Compare the IDs if the host's member answers, and otherwise the names.
  const isSameMember =
    id === undefined ? name === undefined || [hostName, member.name].includes(name) : id === member.id
  return isSameMember ? hostState : undefined
}

/**
 * Returns a node's host if there is no member list. By mistake, SSH for several nodes may lead to the same host, and
 * its member must not count twice. So this returns undefined if the member there belongs to another node.
 */
function hostWithoutList(cluster: Cluster, name: NodeName, observed: ObservedState): ReachedHost | undefined {
  const hostState = reached(observed, name)
  if (hostState === undefined) return undefined
  const id = hostState.etcd?.status?.memberId
  const memberName = memberNameOn(cluster, hostState)
  const others = cluster.nodes.filter((node) => node.name !== name)
  // If two nodes lead to the same member, it belongs only to the node whose name it has.
  const belongsToOtherNode = others.some((node) => {
    if (node.name === memberName) return true
    const other = reached(observed, node.name)
    if (other === undefined) return false
    const otherMemberName = memberNameOn(cluster, other)
    const isSameMember =
      id === undefined
        ? memberName !== undefined && otherMemberName === memberName
        : other.etcd?.status?.memberId === id
    return isSameMember && (memberName !== name || otherMemberName === node.name)
  })
  return belongsToOtherNode ? undefined : hostState
}

/** The name of the member that runs on a host or would start there. */
export function memberNameOn(cluster: Cluster, { process, files }: ReachedHost): string | undefined {
  return process?.environment['ETCD_NAME'] ?? envValues(files.get(layoutOf(cluster).env)?.text ?? '')['ETCD_NAME']
}

/** Whether the host of this node is set up for its member. Then the member is no longer at any earlier address. */
export function isOnOwnHost(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  const hostState = reached(observed, name)
  return hostState !== undefined && memberNameOn(cluster, hostState) === name
}

/** Returns `down` only if that is certain: no process, not ready yet, or the member reports no leader. */
function healthOf(hostState: ReachedHost): VoterHealth {
  if (isHealthy(hostState)) return 'healthy'
  // A member that has split off into a separate cluster has no vote in this one.
  if (hostState.apart !== undefined) return 'down'
  return hostState.process === undefined || hostState.unit.active !== 'active' || isLeaderless(hostState)
    ? 'down'
    : 'unknown'
}

export function isHealthy(host: ReachedHost | undefined): boolean {
  return host?.etcd?.healthy === true
}

/** The member answers, and knows no leader. */
export function isLeaderless(hostState: ReachedHost | undefined): boolean {
  const { status, lacksLeader = false } = hostState?.etcd ?? {}
  return status === undefined ? lacksLeader : status.leader === undefined
}

/** Whether the member has no leader, or is still starting. A member that starts without quorum answers no request. */
export function waitsForPeers(hostState: ReachedHost | undefined): boolean {
  return isLeaderless(hostState) || (hostState?.unit.active === 'activating' && hostState.unit.sub === 'start')
}

export function isLeader(host: Pick<ReachedHost, 'etcd'>): boolean {
  const status = host.etcd?.status
  return status !== undefined && status.leader === status.memberId
}

/** The order in which members are stopped: unhealthy ones first, the leader last. */
export function stopOrderOf(host: ReachedHost): number {
  if (!isHealthy(host)) return 0
  return isLeader(host) ? 2 : 1
}

/**
 * Returns the healthy voters that may take over from the leader, as the argument of hand-over.sh: only those in
 * `leaderZone`, if it has any. The one that has applied most of the log comes first. Each is a word `ID=ADDRESS:PORT`, or `ID` if its peer address is unknown.
 * `leader` is the current leader's host or member ID.
 */
export function successorsOf(cluster: Cluster, observed: ObservedState, leader: NodeName): string | undefined {
  const leaderId = reached(observed, leader)?.etcd?.status?.memberId
  const candidates = reachedHosts(observed).flatMap(([name, { etcd }]) => {
    const status = etcd?.healthy === true ? etcd.status : undefined
    const isCurrentLeader = name === leader || status?.memberId === leader || status?.memberId === leaderId
    return status === undefined || isCurrentLeader || status.isLearner ? [] : [{ ...status, name }]
  })
  // Keep only the candidates with the fewest failed connections to and from the others: a member that the new leader
  // does not reach would stop serving. `peerPorts` has the results of a host's test connections to the peer ports.
  const fails = (from: NodeName, to: NodeName): boolean =>
    (reached(observed, from)?.peerPorts?.get(to) ?? 'open') !== 'open'
  const failedLinkCount = (one: NodeName): number =>
    candidates.filter(({ name }) => fails(one, name) || fails(name, one)).length
  const fewestFailedLinks = Math.min(...candidates.map(({ name }) => failedLinkCount(name)))
  const bestLinked = candidates.filter(({ name }) => failedLinkCount(name) === fewestFailedLinks)
  const preferred = bestLinked.filter(({ name }) => isInLeaderZone(cluster, name))
  const words = (preferred.length > 0 ? preferred : bestLinked)
    .toSorted((a, b) => Number(appliedBy(b) - appliedBy(a)))
    .map(({ memberId }) => {
      const peerAddress = socketAddressIn(memberList(observed)?.find(({ id }) => id === memberId)?.peerUrls[0] ?? '')
      return peerAddress === undefined ? memberId : `${memberId}=${socketAddressText(peerAddress)}`
    })
  return words.join(' ') || undefined
}

export function isInLeaderZone({ nodes, leaderZone }: Cluster, name: NodeName): boolean {
  return leaderZone !== undefined && nodes.some((node) => node.name === name && node.zone === leaderZone)
}

function appliedBy({ raftAppliedIndex, raftIndex }: EndpointStatus): bigint {
  return raftAppliedIndex ?? raftIndex
}

/**
 * The arguments of read-member-arguments.sh: the seconds that the member may need to start, the directory of its
 * previous files for a rollback, the client URLs of the other members, and what etcdctl needs to reach this one.
 */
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
export function withMemberList(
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
  return withMemberList(observed, (members) =>
    members.map((each) => (each.id === id ? { ...each, peerUrls: [url] } : each)),
  )
}

/** Whether etcd's list lacks this member. The member's own answer does not count, as it may be outdated. */
export function isRemoved(id: string, observed: ObservedState): boolean {
  const others = [...observed.hosts].filter(
    ([, hostState]) => hostState.kind !== 'reached' || hostState.etcd?.status?.memberId !== id,
  )
  return memberList({ hosts: new Map(others) })?.every((member) => member.id !== id) === true
}
