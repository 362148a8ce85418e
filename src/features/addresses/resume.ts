import { refusedError } from '#base/errors.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import {
  onlyEndpoints,
  endpointsText,
  sameEndpoints,
  endpointsAfterMove,
  type Move,
  type RequestedMove,
} from '#inventory/move.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import { requestedMovesOf, type AddressArguments } from './arguments.ts'
import { turnedRound } from './change-line.ts'
import { restoresQuorum } from './recorded.ts'

/**
 * Parses the arguments of `change-ip` while the recorded `moves` are unfinished, into what the user asks for each node
 * (a wish). The arguments may name old or new addresses. Drops the wishes for other members that already have the
 * requested endpoints.
 */
export function requestedMovesOnResume(
  options: AddressArguments,
  cluster: Cluster,
  moves: readonly Move[],
): RequestedMove[] {
  const wishes = requestedMovesOf(options, cluster, (node) => [
    node,
    ...moves.filter((move) => move.node === node.name).flatMap(({ from, to }) => [from, to]),
  ])
  return wishes.filter((wish) => {
    const node = cluster.nodes.find(({ name }) => name === wish.node)
    const isMoving = moves.some((move) => move.node === wish.node)
    return isMoving || node === undefined || !sameEndpoints(node, endpointsAfterMove(onlyEndpoints(node), wish))
  })
}

/**
 * Resumes an unfinished change if given the same addresses, or no arguments. Reverses it if the arguments move all its
 * members back. Refuses anything else.
 */
export function resumeMoves(recorded: OperationRecord, wishes: readonly RequestedMove[]): OperationRecord {
  const moves = movesRecorded(recorded)
  const asked = wishes.map((wish) => {
    const move = moves.find(({ node }) => node === wish.node)
    return { move, ...compare(wish, move) }
  })
  if (asked.every(({ leads }) => leads === 'forward')) return recorded
  const leadsAllBack =
    asked.every(({ leads }) => leads === 'back') &&
    moves.every(({ node }) => asked.some(({ move }) => move?.node === node))
  if (leadsAllBack && !restoresQuorum(recorded))
    return { ...recorded, args: { ...recorded.args, moves: moves.map(turnedRound) } }
  throw refusedError({
    code: 'operation-unfinished',
    message: `another change of addresses is unfinished: ${moves.map(describe).join(', ')}`,
    tried: `move ${asked.map(({ goal }) => goal).join(', ')}`,
    next: [
      `finish it first: ${finishCommand(recorded)}`,
      restoresQuorum(recorded)
        ? 'move the members back once the cluster has quorum'
        : `or roll it back: the same command with ${moves.map(turnedRound).map(describe).join(', ')}`,
      'if a host has neither the old nor the new address: give it the new one for a while (ip addr add), and finish the change',
    ],
  })
}

/**
 * Finds whether a wish continues or reverses the recorded move. The member may be at its old or its new address. `goal`
 * describes the wish, for an error message.
 */
function compare(
  wish: RequestedMove,
  move: Move | undefined,
): { leads: 'forward' | 'back' | 'elsewhere'; goal: string } {
  if (move === undefined) return { leads: 'elsewhere', goal: wish.node }
  const { from, to } = move
  // A wish may name only some of the endpoints, so apply it to both the new and the old ones.
  const results = [endpointsAfterMove(to, wish), endpointsAfterMove(from, wish)]
  if (results.some((result) => sameEndpoints(result, to)) && !sameEndpoints(endpointsAfterMove(to, wish), from))
    return { leads: 'forward', goal: describe(move) }
  const isBack = results.every((result) => sameEndpoints(result, from))
  return {
    leads: isBack ? 'back' : 'elsewhere',
    goal: describe({ node: wish.node, from, to: endpointsAfterMove(from, wish) }),
  }
}

function describe({ node, to }: Move): string {
  return `${node} to ${endpointsText(to)}`
}
