import { plainWord } from '#base/plain-word.ts'
import type { RemovedMember } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'
import { duplicateNameError, nodeIdentityProblems } from '#observe/identity.ts'
import { isAt } from '#observe/match-members.ts'
import { matchedMembers, memberList, memberOfNode, voterName } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PendingCleanup } from '#preflight/members/pending-cleanup.ts'
import { memberOperationArgs } from './arguments.ts'

/**
 * Finds the member to remove that `word` on the command line names: a node, a member that only etcd lists (by name or
 * ID), or a removed member whose host still needs a cleanup (`pending`). The ID is empty if it is not known, as for a
 * node that etcd does not list.
 */
export function leaverNamed(
  cluster: Cluster,
  word: string,
  observed: ObservedState,
  pending: PendingCleanup | undefined,
): RemovedMember | undefined {
  // A `guessed` host is known only from its peer URL, so there is no SSH login for it.
  const pendingCleanup = pending?.node.guessed === true ? undefined : pending
  const node = cluster.nodes.find(({ name }) => name === word)
  const member =
    memberNamed(cluster, word, observed) ?? (pendingCleanup && memberOnHost(cluster, word, pendingCleanup, observed))
  if (member === undefined)
    return node ? { name: word, id: '', node } : pendingCleanup && removedMemberOf(pendingCleanup)
  const match = matchedMembers(cluster, observed)?.find((each) => each.member.id === member.id)
  if (match?.kind === 'matched') return { name: match.node.name, id: member.id, node: match.node }
  const isOnPendingHost =
    pendingCleanup !== undefined &&
    (pendingCleanup.memberId === member.id || isAt(cluster, pendingCleanup.node, member))
  // Use the pending cleanup only if the inventory has no node of this name, which would be a different member.
  return isOnPendingHost && node === undefined
    ? { ...removedMemberOf(pendingCleanup), id: member.id }
    : { name: voterName(cluster, observed, member), id: member.id }
}

/**
 * The member that the command line names, by its node, its name in etcd or its ID. Throws if several can be meant: no
 * command may pick one of them by itself. Undefined: etcd has no such member, or no member reports the list.
 */
export function memberNamed(cluster: Cluster, word: string, observed: ObservedState): MemberEntry | undefined {
  const members = memberList(observed) ?? []
  const named = members.filter(({ name }) => name === plainWord(word) && word !== '')
  const isNode = cluster.nodes.some(({ name }) => name === word)
  if (!isNode && named.length === 0) return members.find(({ id }) => isId(id, word))
  // Run this even if the names are unique: a host with a copy of another member's data renames that member in etcd.
  const [unclear] = isNode ? nodeIdentityProblems(cluster, word, observed) : []
  if (unclear !== undefined) throw unclear.error
  if (named.length > 1) throw duplicateNameError(word, named)
  return isNode ? memberOfNode(cluster, word, observed) : named[0]
}

/** The member on a recorded host, if the command line names the host's address, or the member has no name yet. */
function memberOnHost(
  cluster: Cluster,
  word: string,
  { node, memberId }: PendingCleanup,
  observed: ObservedState,
): MemberEntry | undefined {
  // A member that has never started has an empty name. The search is needed only if the record lacks the member's ID.
  const names = word === node.peer.address ? ['', node.name] : ['']
  const members = memberId === '' ? memberList(observed) : undefined
  return members?.find((member) => isAt(cluster, node, member) && names.includes(member.name))
}

function removedMemberOf({ node, memberId }: PendingCleanup): RemovedMember {
  return { name: node.name, id: memberId, node }
}

/** Reads the member from the operation record, so that a run can resume after the node has left the inventory. */
export function leaverRecorded(record: Pick<OperationRecord, 'args'>): RemovedMember | undefined {
  const { node: name, id, host } = memberOperationArgs(record)
  return name === undefined || id === undefined ? undefined : { name, id, ...(host && { node: host }) }
}

export function isNamedBy({ name, id }: RemovedMember, word: string): boolean {
  return name === plainWord(word) || isId(id, word)
}

/** Accepts the ID as etcdctl prints it, with or without leading zeros. */
export function isId(id: string, word: string): boolean {
  return id !== '' && word.toLowerCase().replace(/^0+/, '') === id
}
