import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { RemovedMember } from '#desired/state.ts'
import type { Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { nodeConfiguredIn } from '#observe/configured-endpoints.ts'
import { setAsideAt } from '#observe/data/archived-data.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { Left } from '#pki/state.ts'
import { isMoot, byHand, cleanupRisk } from '#preflight/members/pending-cleanup.ts'
import { withSuspended } from '#preflight/typed-operation.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import type { Session } from '#session/session.ts'
import { memberOperationArgs } from './arguments.ts'
import { isSameSshTarget } from './suspended.ts'

/** Reads from `pki/` the removed member of this name or address, if its host still needs a cleanup. */
export async function pendingCleanup({ cluster, state }: LocalCluster, name: NodeName): Promise<Left | undefined> {
  const store = await state.openPki()
  return store?.records.left.find(
    (left) => [left.node.name, left.node.peer.address].includes(name) && !isMoot(cluster, left),
  )
}

/**
 * Gives up a cleanup if the host's SSH address leads to a node of the inventory, or if the host does not answer and the
 * command names its address. Returns false otherwise. Any failure counts, as another machine may have the address.
 */
export async function forgetUnreachableHost(session: Session, word: string): Promise<boolean> {
  const left = await pendingCleanup(session, word)
  if (left === undefined) return false
  // The host of a removal or replacement that is under way is still needed.
  const records = withSuspended(await session.state.record.read())
  if (records.some((record) => memberOperationArgs(record).id === left.memberId)) return false
  const successor = await nodeAtSshAddress(session, left)
  if (successor !== undefined) {
    await removePendingCleanup(session, left.node.name)
    session.emit({
      type: 'warning',
      message: `${word} is no longer recorded, as its SSH address now leads to ${successor.name}`,
      next: ['if the old host still exists, reinstall it: it has its keys and data'],
    })
    return true
  }
  const connection = session.connections.get(left.node.name)
  if (left.node.peer.address !== word || connection?.kind !== 'unreachable') return false
  // If no login works, the cause is on the controller.
  if ([...session.connections.values()].every(({ kind }) => kind !== 'connected')) return false
  await removePendingCleanup(session, left.node.name)
  session.emit({
    type: 'warning',
    message: `${word} is no longer recorded, as it cannot be reached (${connection.error.message}); if it ever returns, ${cleanupRisk}`,
    next: byHand(clusterOn(session.cluster, left.node), 'in that case, as root there:'),
  })
  return true
}

async function nodeAtSshAddress(session: Session, { node, memberId }: Left): Promise<Node | undefined> {
  const { cluster } = session
  const connection = session.connections.get(node.name)
  if (connection?.kind !== 'connected') return cluster.nodes.find(({ ssh }) => isSameSshTarget(ssh, node.ssh))
  const alone = { ...session, cluster: { ...cluster, nodes: [node] }, connections: new Map([[node.name, connection]]) }
  const on = reached(await observeHosts(alone), node.name)
  if (on === undefined || on.logIds?.memberId === memberId) return undefined
  return nodeConfiguredIn(cluster.nodes, on.files.get(layoutOf(cluster).env)?.text ?? '')
}

export async function addPendingCleanup({ state }: Session, { id, node }: Omit<RemovedMember, 'name'>): Promise<void> {
  if (node === undefined) return
  const store = await state.openPki()
  await store?.records.rememberLeft({ node, memberId: id, since: new Date().toISOString() })
}

export async function removePendingCleanup({ state }: Session, name: NodeName): Promise<void> {
  const store = await state.openPki()
  await store?.records.forgetLeft(name)
}

/** The host of a member that has joined needs no cleanup, under whatever name it was recorded. */
export async function forgetReusedHost(session: Session, { name, peer }: Node): Promise<void> {
  for (const word of [name, peer.address]) await removePendingCleanup(session, word)
}

/** Reports where the removed member's data is, or how to clean up an unreachable host. */
export function reportCleanup(
  { cluster, emit }: Pick<Session, 'cluster' | 'emit'>,
  { name, node }: RemovedMember,
  observed: ObservedState,
  finish: string,
): void {
  const own = clusterOn(cluster, node ?? name)
  const on = reached(observed, name)
  if (on !== undefined) {
    for (const { folders } of setAsideAt(own, { hosts: new Map([[name, on]]) }))
      emit({ type: 'note', message: `${name}: its data was renamed to ${folders.join(' and ')}` })
    return
  }
  const why = node === undefined ? 'the inventory does not have its host' : 'its host could not be reached'
  emit({
    type: 'warning',
    host: name,
    message: `it has left the cluster, but ${why}: ${cleanupRisk}`,
    next: [
      ...(node === undefined ? [] : [`once it answers: ${finish}`]),
      ...byHand(own),
      ...(cluster.tls.mode !== 'off' && cluster.tls.certificates === 'each'
        ? [`if others can read its keys: ${suggest`certs revoke ${name}`}`]
        : []),
    ],
  })
}
