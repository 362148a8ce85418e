import { isSameMember, memberAt } from '#desired/recorded-members.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { isOnOwnHost, memberList } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { hasSamePeerAddress, type RecordedMember } from '#pki/state.ts'

/** The members of the old cluster: those in `pki/`, and those that only etcd knows, if it lists them without quorum. */
export function oldMembers(
  { nodes }: Cluster,
  recorded: readonly RecordedMember[],
  observed: ObservedState,
): RecordedMember[] {
  // A member that `pki/` does not record borrows its other settings from the first node.
  const [model] = nodes
  const unrecorded = (memberList(observed) ?? []).flatMap(({ id, name, peerUrls }) => {
    const peerAddress = socketAddressIn(peerUrls[0] ?? '')
    if (model === undefined || peerAddress === undefined) return []
    const isKnown = recorded.some((member) => member.name === name || member.peer.address === peerAddress.address)
    return isKnown ? [] : [memberAt(model, name || id, peerAddress.address)]
  })
  return [...recorded, ...unrecorded]
}

/**
 * The hosts that may have a member of the old cluster, and were not read. Every unreachable node counts: an unfinished
 * operation may have made it a member, without a record in `pki/`.
 */
export function missingMembers(
  cluster: Cluster,
  old: readonly RecordedMember[],
  observed: ObservedState,
): RecordedMember[] {
  return [
    ...cluster.nodes.filter(({ name }) => reached(observed, name) === undefined),
    ...old.filter((member) => !isAmong(cluster.nodes, member) && !isOnOwnHost(cluster, member.name, observed)),
  ]
}

/** The size of the old cluster. `pki/` lacks a survivor whose join was interrupted, although it may vote already. */
export function countMembers(old: readonly Node[], survivors: readonly Node[], deadHosts: readonly Node[]): number {
  const unrecorded = survivors.filter((node) => !old.some((member) => isSameMember(node, member)))
  return Math.max(old.length + unrecorded.length, survivors.length + deadHosts.length)
}

export function isAmong(members: readonly Node[], node: Node): boolean {
  return members.some((member) => hasSamePeerAddress(member, node))
}

/** The nodes that leave the inventory. A node that has got a new host stays, although its old member is gone. */
export function deadNodesOf({ nodes }: Pick<Cluster, 'nodes'>, gone: readonly Node[]): Node[] {
  return nodes.filter((node) => isAmong(gone, node))
}

/** The sentence of a question that names these nodes, if there are any. */
export function inventoryLossLines(cluster: Pick<Cluster, 'nodes'>, gone: readonly Node[]): string[] {
  const names = namesOf(deadNodesOf(cluster, gone))
  return names.length === 0 ? [] : [`The inventory will no longer have ${names.join(', ')}.`]
}

export function namesOf(members: readonly Node[]): NodeName[] {
  return [...new Set(members.map(({ name }) => name))].toSorted()
}
