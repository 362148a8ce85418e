import { refusedError } from '#base/errors.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import { endpoints, placeIn, sameEndpoints, wished, type Move, type Wish } from '#inventory/move.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import { wishesOf, type AddressArguments } from './arguments.ts'
import { turnedRound } from './change-line.ts'
import { restoresQuorum } from './recorded.ts'

/** During an unfinished change, the arguments may name old or new addresses, also of members that do not move. */
export function wishesWhileMoving(options: AddressArguments, cluster: Cluster, moves: readonly Move[]): Wish[] {
  const wishes = wishesOf(options, cluster, (node) => [
    node,
    ...moves.filter((move) => move.node === node.name).flatMap(({ from, to }) => [from, to]),
  ])
  return wishes.filter((wish) => {
    const node = cluster.nodes.find(({ name }) => name === wish.node)
    const isMoving = moves.some((move) => move.node === wish.node)
    return isMoving || node === undefined || !sameEndpoints(node, wished(endpoints(node), wish))
  })
}

/** Resumes an unfinished change for the same wishes or none. Reverses it if all its members are to go back. */
export function resumeMoves(recorded: OperationRecord, wishes: readonly Wish[]): OperationRecord {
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

/** Compares a wish with both ends of the recorded move, because the member may be at either. */
function compare(wish: Wish, move: Move | undefined): { leads: 'forward' | 'back' | 'elsewhere'; goal: string } {
  if (move === undefined) return { leads: 'elsewhere', goal: wish.node }
  const { from, to } = move
  const ends = [wished(to, wish), wished(from, wish)]
  if (ends.some((end) => sameEndpoints(end, to)) && !sameEndpoints(wished(to, wish), from))
    return { leads: 'forward', goal: describe(move) }
  const isBack = ends.every((end) => sameEndpoints(end, from))
  return { leads: isBack ? 'back' : 'elsewhere', goal: describe({ node: wish.node, from, to: wished(from, wish) }) }
}

function describe({ node, to }: Move): string {
  return `${node} to ${placeIn(to)}`
}
