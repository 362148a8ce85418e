import { addressesOf, endpoints, placeIn, sameEndpoints, wished, type Move, type Wish } from '#inventory/move.ts'
import { isLoopback, isWildcard } from '#inventory/network/urls.ts'
import type { Unconfirmed } from '#session/operation/claims.ts'
import type { Session } from '#session/session.ts'
import { changeArguments } from './change-line.ts'

/**
 * The addresses of a move get into certificates and the inventory, so none may come from a host alone. The target must
 * be in the inventory or follow from the command line. The old addresses may also be those in `pki/`. Returns undefined
 * if that holds for all moves.
 */
export async function unconfirmedMoves(
  { cluster, state }: Session,
  moves: readonly Move[],
  { wishes, cancels }: { wishes: readonly Wish[]; cancels: boolean },
): Promise<Unconfirmed | undefined> {
  // Reject a record in which no member moves, because the user could not confirm it by repeating an argument.
  if (!cancels && moves.every(({ from, to }) => sameEndpoints(from, to))) return { lacks: ['no member moves'] }
  const members = (await state.openPki())?.records.formed?.members ?? []
  // If no arguments can express the moves, the inventory alone confirms them.
  const needsWords = !cancels && changeArguments(moves) !== undefined
  const isConfirmed = ({ node, from, to }: Move): boolean => {
    const listed = cluster.nodes.find(({ name }) => name === node)
    if (listed === undefined) return false
    const typed = wishes.filter((wish) => wish.node === node).flatMap((wish) => [wish, reversed(wish)])
    // Until the move has ended, `pki/` has the old addresses.
    const isInFiles = sameEndpoints(listed, to) && members.some((old) => old.name === node && sameEndpoints(old, from))
    if (isInFiles) return true
    if (needsWords && typed.length === 0) return false
    const places = [listed, ...typed.map((wish) => wished(endpoints(listed), wish))]
    const known = [...places, ...members.filter(({ name }) => name === node)].flatMap(addressesOf)
    const isKnown = (address: string): boolean => known.includes(address) || isWildcard(address) || isLoopback(address)
    return addressesOf(from).every(isKnown) && (cancels || places.some((place) => sameEndpoints(place, to)))
  }
  const others = moves.filter((move) => !isConfirmed(move))
  if (others.length === 0) return undefined
  return { lacks: others.map(({ node, from, to }) => `${node} moves from ${placeIn(from)} to ${placeIn(to)}`) }
}

/** Swaps the sides of `--map OLD=NEW`, because the inventory may contain either the old or the new address. */
function reversed({ node, replace = new Map<string, string>() }: Wish): Wish {
  return { node, replace: new Map([...replace].map(([before, after]) => [after, before])) }
}
