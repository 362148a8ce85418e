import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { formerPeerUrl, peerUrl } from '#inventory/network/urls.ts'

/** A sign that a member in etcd's list belongs to a node. `id` means that the node's host reports the member's ID. */
export type MemberEvidence = 'id' | 'peer URL' | 'name'

export type MemberMatch =
  | { kind: 'matched'; member: MemberEntry; node: Node; by: readonly MemberEvidence[] }
  /** The inventory does not have this member. */
  | { kind: 'unknown'; member: MemberEntry }
  /** The member's signs lead to several nodes, or another member's signs lead to the same node. */
  | { kind: 'conflicting'; member: MemberEntry; nodes: readonly Node[] }

/**
 * Matches each member of etcd's list with its node. All code that changes a member or counts its vote uses this
 * function. So no command acts on the wrong member if the inventory is wrong or two members have the same name. `ids`
 * are the member IDs that the nodes' own hosts report.
 */
export function matchMembers(
  cluster: Cluster,
  members: readonly MemberEntry[],
  ids: ReadonlyMap<NodeName, string> = new Map(),
): MemberMatch[] {
  const all = members.map((member) => signsOf(cluster, member, ids))
  const candidates = all.map((signs) => ({ signs, nodes: nodesOf(withoutWeakSigns(signs, all)) }))
  return candidates.map((candidate): MemberMatch => {
    const { signs, nodes } = candidate
    const { member } = signs
    const [node] = nodes
    if (node === undefined) return { kind: 'unknown', member }
    const isShared = candidates.some((other) => other !== candidate && other.nodes.includes(node))
    if (nodes.length > 1 || isShared) return { kind: 'conflicting', member, nodes: nodesOf(signs) }
    return { kind: 'matched', member, node, by: kinds.filter((kind) => signs[kind].includes(node)) }
  })
}

type Signs = { member: MemberEntry } & Record<MemberEvidence, readonly Node[]>

const kinds = ['id', 'peer URL', 'name'] as const satisfies readonly MemberEvidence[]

/** The nodes to which each sign of a member leads. */
function signsOf(cluster: Cluster, member: MemberEntry, ids: ReadonlyMap<NodeName, string>): Signs {
  const { nodes } = cluster
  return {
    member,
    id: nodes.filter(({ name }) => member.id !== '' && ids.get(name) === member.id),
    'peer URL': nodes.filter((node) => isAt(cluster, node, member)),
    name: nodes.filter(({ name }) => name === member.name),
  }
}

/**
 * Returns true if etcd lists the member at the node's address, or at its previous address during a change. http and
 * https count as equal.
 */
export function isAt(cluster: Cluster, node: Node, { peerUrls }: Pick<MemberEntry, 'peerUrls'>): boolean {
  const previous = node.formerly === undefined ? [] : [formerPeerUrl(cluster, node.formerly)]
  const nodeUrls = [peerUrl(cluster, node), ...previous].map(withoutScheme)
  return peerUrls.some((url) => nodeUrls.includes(withoutScheme(url)))
}

function withoutScheme(url: string): string {
  return url.replace(/^https?:/, '')
}

function nodesOf(signs: Signs): Node[] {
  return [...new Set(kinds.flatMap((kind) => signs[kind]))]
}

/**
 * Drops misleading signs. The peer URL is ignored if ID and name match the same single node, as the address has then
 * changed. A match by name alone is ignored if another member of that name matches the node by ID or peer URL, as when
 * etcd lists both a dead member and its replacement.
 */
function withoutWeakSigns(signs: Signs, all: readonly Signs[]): Signs {
  const [node, ...more] = signs.name
  if (node === undefined || more.length > 0) return signs
  if (signs.id.length === 1 && signs.id[0] === node) return { ...signs, 'peer URL': [] }
  const isByNameAlone = !signs.id.includes(node) && !signs['peer URL'].includes(node)
  const namesakes = all.filter(({ member }) => member !== signs.member && member.name === signs.member.name)
  const isReplaced = namesakes.some((other) => other.id.includes(node) || other['peer URL'].includes(node))
  return isByNameAlone && isReplaced ? { ...signs, name: [] } : signs
}
