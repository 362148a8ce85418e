import { suggest } from '#base/suggest.ts'
import type { Node } from '#inventory/model.ts'
import { sshTargetAfterMove, type Move } from '#inventory/move.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { manualCleanupAdvice, cleanupRisk } from '#preflight/members/pending-cleanup.ts'
import type { Session } from '#session/session.ts'
import { isSameSshTarget } from './suspended.ts'

/**
 * Returns the host that `member replace` leaves, which may be dead or still running. It is named by its address, as the
 * node's name passes to the new host. Returns undefined if the new host also has the old address, as then they are the
 * same. `move` is the change of address that `--with` asks for, and `recorded` has the members as `pki/` remembers
 * them.
 */
export function oldHostOf(
  node: Node,
  [move]: readonly Move[],
  observed: ObservedState,
  recorded: readonly Node[] = [],
): Node | undefined {
  if (move === undefined) return editedAway(node, observed, recorded)
  const { address } = move.from.peer
  const newHostAddresses = [move.to.peer, ...(reached(observed, move.node)?.addresses ?? [])]
  if (newHostAddresses.some((each) => each.address === address)) return undefined
  // Find the SSH target of the old host. Reversing the move gives it, unless the node has a separate SSH address: that
  // stays the same, and now leads to the new host. So prefer the target in `pki/`, and fall back on the old peer
  // address. The node's name in known_hosts (`hostKeyAlias`) is not used for the old host.
  const { hostKeyAlias: _, ...ssh } = sshTargetAfterMove(node.ssh, { ...move, from: move.to, to: move.from })
  const newSsh = sshTargetAfterMove(node.ssh, move)
  const leadsToNewHost = ssh.host === newSsh.host
  const { host = leadsToNewHost ? address : ssh.host, port = ssh.port } =
    recorded.find((each) => each.peer.address === address && !isSameSshTarget(each.ssh, newSsh))?.ssh ?? {}
  return { ...node, ...move.from, name: address, ssh: { ...ssh, host, port } }
}

/**
 * The node's previous host according to `pki/`, if the user has changed its address in the inventory instead of using
 * `--with`.
 */
function editedAway(node: Node, observed: ObservedState, recorded: readonly Node[]): Node | undefined {
  const old = recorded.find(({ name }) => name === node.name)
  const newHostAddresses = [node.peer, ...(reached(observed, node.name)?.addresses ?? [])]
  if (old === undefined || newHostAddresses.some(({ address }) => address === old.peer.address)) return undefined
  return { ...old, name: old.peer.address }
}

export function warnOfOldHost({ cluster, emit }: Pick<Session, 'cluster' | 'emit'>, name: string, old: Node): void {
  emit({
    type: 'warning',
    code: 'host-not-cleaned',
    host: name,
    message: `its old host, ${old.name}, was not cleaned up: ${cleanupRisk}`,
    next: [
      `clean it up, or forget it if it no longer exists: ${suggest`member remove ${old.name}`}`,
      ...manualCleanupAdvice(clusterOn(cluster, old)),
    ],
  })
}
