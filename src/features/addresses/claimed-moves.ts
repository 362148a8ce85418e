import {
  addressesOf,
  onlyEndpoints,
  endpointsText,
  sameEndpoints,
  endpointsAfterMove,
  type Move,
  type RequestedMove,
} from '#inventory/move.ts'
import { isLoopback, isWildcard } from '#inventory/network/urls.ts'
import type { Unconfirmed } from '#session/operation/host-records.ts'
import type { Session } from '#session/session.ts'
import { changeArguments } from './change-line.ts'

/**
 * An unfinished `change-ip` leaves a record of its moves, the old and new endpoints of members. If only the hosts have
 * that record, a host may have forged it, and its addresses would get into certificates and the inventory. So each new
 * address must be in the inventory or follow from the command line. The old addresses may also be those in `pki/`.
 *
 * Returns undefined if that holds for all moves, and otherwise describes the unconfirmed ones (`lacks`). `wishes` are
 * the moves on this command line. With `cancels` (`--abort`), only the old addresses must be confirmed.
 */
export async function unconfirmedMoves(
  { cluster, state }: Session,
  moves: readonly Move[],
  { wishes, cancels }: { wishes: readonly RequestedMove[]; cancels: boolean },
): Promise<Unconfirmed | undefined> {
  // Reject a record in which no member moves, because the user could not confirm it by repeating an argument.
  if (!cancels && moves.every(({ from, to }) => sameEndpoints(from, to))) return { lacks: ['no member moves'] }
  const members = (await state.openPki())?.records.formed?.members ?? []
  // The user must repeat the moves as arguments. If no arguments can express them, the inventory alone confirms them.
  const needsArguments = !cancels && changeArguments(moves) !== undefined
  const isConfirmed = ({ node, from, to }: Move): boolean => {
    const listed = cluster.nodes.find(({ name }) => name === node)
    if (listed === undefined) return false
    const typed = wishes.filter((wish) => wish.node === node).flatMap((wish) => [wish, reversed(wish)])
    // Until the move has ended, `pki/` has the old addresses.
    const isInFiles = sameEndpoints(listed, to) && members.some((old) => old.name === node && sameEndpoints(old, from))
    if (isInFiles) return true
    if (needsArguments && typed.length === 0) return false
    const candidates = [listed, ...typed.map((wish) => endpointsAfterMove(onlyEndpoints(listed), wish))]
    const known = [...candidates, ...members.filter(({ name }) => name === node)].flatMap(addressesOf)
    const isKnown = (address: string): boolean => known.includes(address) || isWildcard(address) || isLoopback(address)
    return addressesOf(from).every(isKnown) && (cancels || candidates.some((candidate) => sameEndpoints(candidate, to)))
  }
  const unconfirmed = moves.filter((move) => !isConfirmed(move))
  if (unconfirmed.length === 0) return undefined
  return {
    lacks: unconfirmed.map(({ node, from, to }) => `${node} moves from ${endpointsText(from)} to ${endpointsText(to)}`),
  }
}

/** Swaps the sides of `--map OLD=NEW`, because the inventory may contain either the old or the new address. */
function reversed({ node, replace = new Map<string, string>() }: RequestedMove): RequestedMove {
  return { node, replace: new Map([...replace].map(([before, after]) => [after, before])) }
}
