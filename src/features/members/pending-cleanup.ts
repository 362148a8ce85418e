import { DeployError } from '#base/errors.ts'
import { layoutOf } from '#deployed/layout.ts'
import { memberAt } from '#desired/recorded-members.ts'
import type { RemovedMember } from '#desired/state.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { nodeConfiguredIn } from '#observe/configured-endpoints.ts'
import { setAsideAt } from '#observe/data/archived-data.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { observeHosts } from '#observe/hosts.ts'
import { memberList } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { checkRenamableData } from '#preflight/data/renamable.ts'
import {
  manualCleanupAdvice,
  cleanupAdvice,
  cleanupRisk,
  pendingCleanups,
  type PendingCleanup,
} from '#preflight/members/pending-cleanup.ts'
import { withSuspended } from '#preflight/typed-operation.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import type { Session } from '#session/session.ts'
import { memberOperationArgs } from './arguments.ts'
import { isCleanedUp, isReused, removedHostProblems } from './removed-host.ts'
import { isSameSshTarget } from './suspended.ts'

/**
 * Reads the pending cleanups: hosts that the inventory no longer has, but that may still hold a member's data and keys.
 * The controller knows them from its records in `pki/`, where `formed` has the members and `left` the removed ones. The
 * host of an unfinished `member add` counts too, unless that operation is known only from hosts (`claimed`).
 */
export async function readPendingCleanups({ cluster, state }: LocalCluster): Promise<PendingCleanup[]> {
  const records = (await state.openPki())?.records
  const joining = withSuspended(await state.record.read())
    .filter(({ name, claimed }) => name === 'member add' && claimed !== true)
    .flatMap((record) => memberOperationArgs(record).host ?? [])
  const members = [...(records?.formed?.members ?? []), ...joining]
  return pendingCleanups(cluster, { left: records?.left ?? [], formed: { members } })
}

export function cleanupNamed(cleanups: readonly PendingCleanup[], nameOrAddress: string): PendingCleanup | undefined {
  return cleanups.find(({ node }) => [node.name, node.peer.address].includes(nameOrAddress))
}

/**
 * Drops the pending cleanup of a host that can no longer be cleaned up, and returns whether it did. Either its SSH
 * address now leads to a node of the inventory, or no login succeeds and the user has named it by its address. A
 * refused login counts too, as another machine may have the address now.
 */
export async function forgetUnreachableHost(session: Session, nameOrAddress: string): Promise<boolean> {
  const { cluster, connections, emit } = session
  const pendingCleanup = cleanupNamed(await readPendingCleanups(session), nameOrAddress)
  // Without `since`, the time of its removal, `pki/` still has the host as a member. Keep it: its keys must be revoked
  // first.
  if (pendingCleanup?.since === undefined) return false
  const { node, memberId } = pendingCleanup
  // Keep the host if an unfinished operation still needs it.
  const recordedArgs = withSuspended(await session.state.record.read()).map(memberOperationArgs)
  if (recordedArgs.some(({ id, host }) => id === memberId || host?.peer.address === node.peer.address)) return false
  // A `guessed` host is known only from its peer URL, so it has no SSH address.
  const successor = node.guessed === true ? undefined : await nodeAtSshAddress(session, pendingCleanup)
  if (successor !== undefined) {
    await removePendingCleanup(session, node.peer.address)
    emit({
      type: 'warning',
      message: `${nameOrAddress} is no longer recorded, as its SSH address now leads to ${successor.name}`,
      next: ['if the old host still exists, reinstall it: it has its secrets and data'],
    })
    emit({ type: 'note', message: `status no longer reports ${nameOrAddress}`, stateChanged: true })
    return true
  }
  const connection = connections.get(node.name)
  if (node.peer.address !== nameOrAddress || connection?.kind === 'connected') return false
  // If no host at all can be reached, the fault is probably the controller's, so keep the record.
  if ([...connections.values()].every(({ kind }) => kind !== 'connected')) return false
  await removePendingCleanup(session, node.peer.address)
  const why = connection === undefined ? '' : `, as it cannot be reached (${connection.error.message})`
  emit({
    type: 'warning',
    message: `${nameOrAddress} is no longer recorded${why}; if it ever returns, ${cleanupRisk}`,
    next: manualCleanupAdvice(clusterOn(cluster, node), 'in that case, as root there:'),
  })
  emit({ type: 'note', message: `status no longer reports ${nameOrAddress}`, stateChanged: true })
  return true
}

/** Returns the node of the inventory that is now at the SSH address of the removed member's host, if there is one. */
async function nodeAtSshAddress(session: Session, { node, memberId }: PendingCleanup): Promise<Node | undefined> {
  const { cluster } = session
  const connection = session.connections.get(node.name)
  if (connection?.kind !== 'connected') return cluster.nodes.find(({ ssh }) => isSameSshTarget(ssh, node.ssh))
  const sessionOfHost = {
    ...session,
    cluster: { ...cluster, nodes: [node] },
    connections: new Map([[node.name, connection]]),
  }
  const hostState = reached(await observeHosts(sessionOfHost), node.name)
  if (hostState === undefined || hostState.logIds?.memberId === memberId) return undefined
  return nodeConfiguredIn(cluster.nodes, hostState.files.get(layoutOf(cluster).env)?.text ?? '')
}

/**
 * Guesses the host of a member that is not in the inventory from its peer URL. Undefined if the member never started.
 */
export function guessedHost(
  { nodes: [templateNode] }: Cluster,
  { id, name }: RemovedMember,
  observed: ObservedState,
): RecordedMember | undefined {
  const member = memberList(observed)?.find((each) => each.id === id && each.name !== '')
  const address = socketAddressIn(member?.peerUrls[0] ?? '')?.address
  return templateNode && address !== undefined ? { ...memberAt(templateNode, name, address), guessed: true } : undefined
}

export async function addPendingCleanup({ state }: Session, id: string, node: RecordedMember): Promise<void> {
  const store = await state.openPki()
  await store?.records.rememberLeft({ node, memberId: id, since: new Date().toISOString() })
}

export async function removePendingCleanup({ state }: Session, address: string): Promise<void> {
  await (await state.openPki())?.records.forgetLeft(address)
}

/**
 * Ends the cleanup of a removed member's host: forgets the host if it is clean, and otherwise reports what is left to
 * do.
 *
 * An unreachable host or a read-only disk only causes a warning, as that is the usual reason for a removal. Any other
 * failure throws. So does a read-only disk if this run only repeats the cleanup (`isRepeated`). `word` is the name or
 * address on the command line.
 */
export async function finishCleanup(
  session: Session,
  target: RemovedMember,
  observed: ObservedState,
  { word, isRepeated }: { word: string; isRepeated: boolean },
): Promise<void> {
  const { cluster, emit } = session
  const { name, id } = target
  const node = target.node ?? (await readPendingCleanups(session)).find(({ memberId }) => memberId === id)?.node
  if (node === undefined) return
  const hostCluster = clusterOn(cluster, node)
  const hostState = reached(observed, name)
  if (hostState !== undefined && isCleanedUp(cluster, target, observed)) {
    await removePendingCleanup(session, node.peer.address)
    for (const { folders } of setAsideAt(hostCluster, { hosts: new Map([[name, hostState]]) }))
      emit({ type: 'note', message: `${name}: its data was renamed to ${folders.join(' and ')}` })
    return
  }
  // The host has data or an etcd that may be somebody else's. By naming its address, the user gives it up.
  const isGivenUp =
    word === node.peer.address &&
    hostState !== undefined &&
    ownershipOf(hostCluster, hostState, 'unit').kind !== 'ours' &&
    checkHostIsOurs(hostCluster, name, hostState).length > 0
  if (isGivenUp || isReused(cluster, target, observed)) {
    await removePendingCleanup(session, node.peer.address)
    return emit({
      type: 'warning',
      message: `${name} is no longer recorded: its host has another purpose, and is left as it is`,
    })
  }
  const whyNotRead = target.node === undefined ? 'no login for its host is recorded' : 'its host could not be reached'
  const obstacle = hostState && removedHostProblems(hostCluster, name, hostState, observed, id)[0]?.error
  const why = obstacle === undefined ? '' : ` (${obstacle.message})`
  const facts = {
    code: 'host-not-cleaned',
    host: name,
    message: `it has left the cluster, but ${hostState === undefined ? whyNotRead : `its host was not cleaned up${why}`}: ${cleanupRisk}`,
    next: [...cleanupAdvice(node), ...manualCleanupAdvice(hostCluster)],
  }
  if (hostState !== undefined && (isRepeated || checkRenamableData(hostCluster, name, hostState).length === 0))
    throw new DeployError(facts)
  emit({ type: 'warning', ...facts })
}
