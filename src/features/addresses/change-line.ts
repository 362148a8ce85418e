import { suggest, words, type Suggestion } from '#base/suggest.ts'
import { sameEndpoints, endpointsAfterMove, type Move } from '#inventory/move.ts'

/** Returns the command that restores the old addresses, or instructions if no single command can do that. */
export function changeBackLine(moves: readonly Move[]): string {
  if (moves.length === 0) return suggest`change-ip`
  const back = moves.map(turnedRound)
  const args = nodeWords(back) ?? mapWords(back)
  if (args !== undefined) return suggest`change-ip ${args}`
  return `finish the change first, then restore the previous addresses and ports in the inventory, and run ${suggest`change-ip`}`
}

/** Prefers `--map`, which also names the old addresses. Returns undefined if no arguments can express the moves. */
export function changeArguments(moves: readonly Move[]): Suggestion | undefined {
  return mapWords(moves) ?? nodeWords(moves)
}

export function turnedRound({ node, from, to }: Move): Move {
  return { node, from: to, to: from }
}

function nodeWords([move, ...more]: readonly Move[]): Suggestion | undefined {
  if (move === undefined || more.length > 0) return undefined
  const { node, from, to } = move
  const hasOne = [from, to].every(({ peer, client }) => peer.address === client.address)
  if (hasOne && from.peer.port === to.peer.port && from.client.port === to.client.port) return [node, to.peer.address]
  const flags = (['peer', 'client'] as const).flatMap((kind) => [
    ...(from[kind].address === to[kind].address ? [] : words`--${kind} ${to[kind].address}`),
    ...(from[kind].port === to[kind].port ? [] : words`--${kind}-port ${to[kind].port}`),
  ])
  return flags.length === 0 ? undefined : [node, ...flags]
}

/**
 * Returns the moves as `--map`, if possible. That option can neither change ports nor give one address two new ones.
 */
function mapWords(moves: readonly Move[]): Suggestion | undefined {
  const pairs = moves.flatMap(({ from, to }) =>
    (['peer', 'client'] as const).map((kind) => [from[kind].address, to[kind].address] as const),
  )
  const replace = new Map(pairs.filter(([before, after]) => before !== after))
  const isExact = moves.every(({ node, from, to }) => sameEndpoints(endpointsAfterMove(from, { node, replace }), to))
  return isExact && replace.size > 0 ? words`--map ${[...replace].map((pair) => pair.join('=')).join(',')}` : undefined
}
