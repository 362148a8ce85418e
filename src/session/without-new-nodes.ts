import type { Node, NodeName } from '#inventory/model.ts'
import { mayBeMember } from '#observe/members.ts'
import { newNodes } from '#observe/new-nodes.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from './session.ts'

/**
 * Returns the session without the nodes that are not members yet. They must not block an operation on the members,
 * because `member add` may need that operation first. Keeps the nodes in `named`, which the operation is about.
 */
export function withoutNewNodes(session: Session, observed: ObservedState, named: readonly NodeName[] = []): Session {
  const { cluster } = session
  const excluded = newNodes(cluster, observed).filter(({ name }) => !named.includes(name))
  const nodes = cluster.nodes.filter((node) => !excluded.includes(node))
  return amongNodes(session, nodes)
}

/** Returns the session with only the members and this node, which may no longer be in the inventory. */
export function amongMembers(session: Session, name: NodeName, observed: ObservedState): Session {
  const { cluster } = session
  const nodes = cluster.nodes.filter((node) => node.name === name || mayBeMember(cluster, node, observed))
  return amongNodes(session, nodes, name)
}

function amongNodes(session: Session, nodes: Node[], also?: NodeName): Session {
  const names = [also, ...nodes.map(({ name }) => name)]
  const connections = new Map([...session.connections].filter(([host]) => names.includes(host)))
  return { ...session, cluster: { ...session.cluster, nodes }, connections }
}
