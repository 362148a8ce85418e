import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { keepsMembersAsAdded, storedMembersCurrentSince } from '#etcd/releases/changes.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { ObserveContext } from '../hosts.ts'
import { matchMembers } from '../match-members.ts'
import { isHealthy, memberList } from '../members.ts'
import { reached, reachedHosts, type ObservedState } from '../state.ts'
import { storedMemberList } from './stored-member-list.ts'

/** An entry of etcd's member list, with the node of the inventory to which it belongs. */
export interface KnownMember extends MemberEntry {
  /** Undefined if the inventory lacks it. */
  node: NodeName | undefined
  /** It was added, but has not published a name, and no host of the inventory has its data. */
  hasNeverStarted: boolean
}

/**
 * Returns etcd's own member list of a cluster without quorum: from a member, or else from the newest database. Returns
 * undefined if a member is healthy, or if no list can be read.
 */
export async function membersWithoutQuorum(
  context: ObserveContext,
  observed: ObservedState,
): Promise<KnownMember[] | undefined> {
  const { cluster } = context
  if (reachedHosts(observed).some(([, hostState]) => isHealthy(hostState))) return undefined
  const listed = memberList(observed)
  const hasNames = listed !== undefined || !keepsMembersAsAdded(cluster.version)
  const members = withNodes(cluster, listed ?? (await storedMemberList(context, observed)), observed, hasNames)
  // The database of an older etcd can list members that were removed long ago. Such a list is returned only if it shows
  // a voter that has never started.
  const isCurrent = listed !== undefined || atLeast(cluster.version, storedMembersCurrentSince)
  return members.length > 0 && (isCurrent || unstartedVoters(members).length > 0) ? members : undefined
}

/** The members that count for the quorum although they have never run. */
export function unstartedVoters(members: readonly KnownMember[] = []): KnownMember[] {
  return members.filter(({ hasNeverStarted, isLearner }) => hasNeverStarted && !isLearner)
}

/** Without `hasNames`, an empty name says nothing, so only a node's host can tell that its member has never started. */
function withNodes(
  cluster: Cluster,
  members: readonly MemberEntry[],
  observed: ObservedState,
  hasNames: boolean,
): KnownMember[] {
  const idOn = (host: NodeName): string => {
    const hostState = reached(observed, host)
    return hostState?.etcd?.status?.memberId ?? hostState?.logIds?.memberId ?? ''
  }
  const ids = new Map(cluster.nodes.map(({ name }) => [name, idOn(name)]))
  return matchMembers(cluster, members, ids).map((match) => {
    const { member } = match
    const node = match.kind === 'matched' ? match.node.name : [...ids].find(([, id]) => id === member.id)?.[0]
    const isUnknown = !hasNames && node !== undefined && reached(observed, node) === undefined
    const hasNeverStarted = member.name === '' && !isUnknown && ![...ids.values()].includes(member.id)
    return { ...member, node, hasNeverStarted }
  })
}
