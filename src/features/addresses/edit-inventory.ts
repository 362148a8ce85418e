import { readText } from '#base/text-file.ts'
import { editInventoryFile, type Editing } from '#editing/edit.ts'
import { afterEdits, declaredValues } from '#editing/validate-edits.ts'
import type { Cluster } from '#inventory/model.ts'
import { sameEndpoints, type Move } from '#inventory/move.ts'
import { editInventory, type InventoryEdit } from '#inventory/source/edit.ts'
import { moveEdits } from '#inventory/source/move-edits.ts'
import type { Session } from '#session/session.ts'
import { turnedRound } from './change-line.ts'

/**
 * Replaces the old addresses of members in the inventory, also those that a partial edit by hand has left. Returns
 * `computed` if code computes the addresses, after printing the edit that the user must make. Also returns the cluster
 * of the edited file, as Node.js would not load the file again.
 */
export async function editMoves(
  session: Editing,
  moves: readonly Move[],
  beforeWriting?: () => Promise<void>,
): Promise<{ kind: 'edited' | 'computed'; cluster: Cluster }> {
  const edits = await editsFor(session.cluster, moves)
  const outcome = await editInventoryFile(session, edits, {
    leadsTo: (cluster) => hasNewAddresses(cluster, moves),
    ...(beforeWriting && { beforeWriting }),
  })
  if (outcome.kind === 'edited')
    return { kind: 'edited', cluster: withUnmanagedMembers(outcome.cluster, session.cluster) }
  return { kind: hasNewAddresses(session.cluster, moves) ? 'edited' : 'computed', cluster: session.cluster }
}

/**
 * A node's `found` describes a member that another tool has set up. It was read from the host and is not in the
 * inventory file, so copy it to the cluster of the edited file.
 */
function withUnmanagedMembers(edited: Cluster, before: Cluster): Cluster {
  const nodes = edited.nodes.map((node) => {
    const { found: unmanagedMember } = before.nodes.find(({ name }) => name === node.name) ?? {}
    return unmanagedMember === undefined ? node : { ...node, found: unmanagedMember }
  })
  return { ...edited, nodes }
}

async function editsFor(cluster: Cluster, moves: readonly Move[]): Promise<InventoryEdit[]> {
  const inventory = await declaredValues(cluster)
  return moves.flatMap((move) => moveEdits(inventory, move))
}

/** Restores the old addresses in the inventory, when a change is cancelled. */
export async function takeMovesBack(session: Editing, moves: readonly Move[]): Promise<void> {
  const made = moves.filter((move) => hasNewAddresses(session.cluster, [move]))
  if (made.length > 0) await editMoves(session, made.map(turnedRound))
}

/** Returns true if the user has restored the old addresses. Ignores computed ones, which `change-ip` cannot edit. */
export async function hasOldAddressesAgain(
  { cluster }: Pick<Session, 'cluster'>,
  moves: readonly Move[],
): Promise<boolean> {
  if (!hasNewAddresses(cluster, moves.map(turnedRound))) return false
  const edits = await editsFor(cluster, moves)
  return edits.length > 0 && editInventory(await readText(cluster.file), edits).kind === 'edited'
}

function hasNewAddresses(cluster: Cluster, moves: readonly Move[]): boolean {
  return moves.every(({ node, to }) => {
    const listed = cluster.nodes.find(({ name }) => name === node)
    return listed !== undefined && sameEndpoints(listed, to)
  })
}

/** Refuses new addresses with which the inventory would be invalid, such as the same port for peers and clients. */
export async function refuseInvalidAddresses(cluster: Cluster, moves: readonly Move[]): Promise<void> {
  const editsOf = (inventory: unknown): InventoryEdit[] => moves.flatMap((move) => moveEdits(inventory, move))
  await afterEdits(cluster, editsOf, 'choose another address or port')
}
