import { suggest } from '#base/suggest.ts'
import type { Node } from '#inventory/model.ts'
import { placeAfter, type Move } from '#inventory/move.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { byHand, cleanupRisk } from '#preflight/members/pending-cleanup.ts'
import type { Session } from '#session/session.ts'
import { isSameSshTarget } from './suspended.ts'

/**
 * Returns the host that `member replace --with` leaves, which may be dead or still running. Its address serves as its
 * name, as the node keeps the name. Returns undefined if the new host has the old address too, and so is the same.
 */
export function oldHostOf(
  node: Node,
  [move]: readonly Move[],
  observed: ObservedState,
  recorded: readonly Node[] = [],
): Node | undefined {
  if (move === undefined) return undefined
  const { address } = move.from.peer
  const own = [move.to.peer, ...(reached(observed, move.node)?.addresses ?? [])]
  if (own.some((each) => each.address === address)) return undefined
  // An SSH address that is none of the member's leads to the new host by now, but `pki/` may know the old one.
  const { hostKeyAlias: _, ...ssh } = placeAfter(node.ssh, { ...move, from: move.to, to: move.from })
  const present = placeAfter(node.ssh, move)
  const isShared = ssh.host === present.host
  const { host = isShared ? address : ssh.host, port = ssh.port } =
    recorded.find((each) => each.peer.address === address && !isSameSshTarget(each.ssh, present))?.ssh ?? {}
  return { ...node, ...move.from, name: address, ssh: { ...ssh, host, port } }
}

export function warnOfOldHost({ cluster, emit }: Pick<Session, 'cluster' | 'emit'>, name: string, old: Node): void {
  emit({
    type: 'warning',
    host: name,
    message: `its old host, ${old.name}, was not cleaned up: ${cleanupRisk}`,
    next: [
      `clean it up, or forget it if it no longer exists: ${suggest`member remove ${old.name}`}`,
      ...byHand(clusterOn(cluster, old)),
    ],
  })
}
