import { isNoMemberYet, isSameMember } from '#desired/recorded-members.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import type { KnownMember } from '#observe/data/known-members.ts'
import { isHealthy, memberList } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'

/**
 * Without quorum, etcd lists no members, and the inventory may have the new hosts for `recover` already. Then this
 * function returns the names of the members according to their databases, or else to `pki/`.
 */
export function recordedVoters(
  cluster: Cluster,
  members: readonly Node[] | undefined,
  observed: ObservedState,
  stored?: readonly KnownMember[],
): NodeName[] | undefined {
  if (memberList(observed) !== undefined) return undefined
  // A member that is no node of the inventory is listed only if it votes: by its name, or by its ID if it never
  // started.
  if (stored !== undefined)
    return stored.flatMap(({ node, name, id, isLearner }) => node ?? (isLearner ? [] : name || id))
  if (members === undefined || reachedHosts(observed).some(([, hostState]) => isHealthy(hostState))) return undefined
  const { nodes } = cluster
  return [
    ...nodes.filter((node) => !isNoMemberYet(cluster, node, members, observed)),
    ...members.filter((member) => !nodes.some((node) => isSameMember(node, member))),
  ].map(({ name }) => name)
}
