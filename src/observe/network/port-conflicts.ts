import type { Endpoints, Node } from '#inventory/model.ts'
import { listenersOf, type NodeListener } from '#inventory/network/listeners.ts'
import type { ObservedSocket } from '../state.ts'

/** The member's ports that these sockets use. */
export function takenPorts(
  node: Endpoints & Partial<Pick<Node, 'settings'>>,
  sockets: readonly ObservedSocket[],
): Pick<NodeListener, 'what' | 'port'>[] {
  const taken = listenersOf(node)
    .filter((listener) => sockets.some((socket) => socket.port === listener.port && overlaps(socket.address, listener)))
    .map(({ what, port }) => ({ what, port }))
  return [...new Map(taken.map((each) => [`${each.what} ${each.port}`, each])).values()]
}

function overlaps(bound: string, { what, listen }: NodeListener): boolean {
  const wildcards = ['0.0.0.0', '::']
  if (bound === listen || wildcards.includes(bound) || wildcards.includes(listen)) return true
  return what !== 'metrics' && bound.startsWith('127.')
}
