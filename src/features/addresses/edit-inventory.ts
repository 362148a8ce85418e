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
 * Replaces the old addresses of members in the inventory, also those that a partial edit by hand has left. With
 * `computed`, code computes the addresses, and the command has printed the edit to make. Returns the cluster of the
 * edited file, as Node.js would not load the file again.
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
  if (outcome.kind === 'edited') return { kind: 'edited', cluster: withFound(outcome.cluster, session.cluster) }
  return { kind: hasNewAddresses(session.cluster, moves) ? 'edited' : 'computed', cluster: session.cluster }
}

/** The edited file does not know which members another tool runs. */
function withFound(edited: Cluster, before: Cluster): Cluster {
  const nodes = edited.nodes.map((node) => {
    const { found } = before.nodes.find(({ name }) => name === node.name) ?? {}
    return found === undefined ? node : { ...node, found }
  })
  return { ...edited, nodes }
}

async function editsFor(cluster: Cluster, moves: readonly Move[]): Promise<InventoryEdit[]> {
  const inventory = await declaredValues(cluster)
  return moves.flatMap((move) => moveEdits(inventory, move))
}

export async function takeMovesBack(session: Editing, moves: readonly Move[]): Promise<void> {
  const made = moves.filter((move) => hasNewAddresses(session.cluster, [move]))
  if (made.length > 0) await editMoves(session, made.map(turnedRound))
}

/** Returns true if the user has restored the old addresses. Ignores computed ones, which `change-ip` cannot edit. */
export async function isTakenBack({ cluster }: Pick<Session, 'cluster'>, moves: readonly Move[]): Promise<boolean> {
  if (!hasNewAddresses(cluster, moves.map(turnedRound))) return false
  const edits = await editsFor(cluster, moves)
  return edits.length > 0 && editInventory(await readText(cluster.file), edits).kind === 'edited'
}

function hasNewAddresses(cluster: Cluster, moves: readonly Move[]): boolean {
  return moves.every(({ node, to }) => {
    const found = cluster.nodes.find(({ name }) => name === node)
    return found !== undefined && sameEndpoints(found, to)
  })
}

/** Refuses new addresses with which the inventory would be invalid, such as the same port for peers and clients. */
export async function refuseInvalidAddresses(cluster: Cluster, moves: readonly Move[]): Promise<void> {
  const editsOf = (inventory: unknown): InventoryEdit[] => moves.flatMap((move) => moveEdits(inventory, move))
  await afterEdits(cluster, editsOf, 'choose another address or port')
}
