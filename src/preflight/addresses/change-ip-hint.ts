import { suggest, words } from '#base/suggest.ts'
import type { Endpoints, Node } from '#inventory/model.ts'
import { sameEndpoints, endpointsAfterMove, type RequestedMove } from '#inventory/move.ts'

/**
 * The `change-ip` command that moves a member from its present peer URL to the one in the edited inventory. If flags
 * cannot express all differences from the `current` endpoints, the command has no flags and reads the new addresses
 * from the inventory.
 */
export function changeIpLine(node: Node, [before, after]: [URL, URL], current: Endpoints | undefined): string {
  const { name, peer, client } = node
  const hasNewAddress = before.hostname !== after.hostname
  const hasOneAddress = peer.address === client.address
  const wish: RequestedMove = {
    node: name,
    ...(hasNewAddress ? { [hasOneAddress ? 'address' : 'peer']: peer.address } : {}),
    ...(before.port === after.port ? {} : { peerPort: peer.port }),
  }
  if (current !== undefined && !leadsTo(node, wish, current)) return suggest`change-ip`
  const address = hasNewAddress && words`${!hasOneAddress && '--peer'} ${peer.address}`
  return suggest`change-ip ${name} ${address} ${wish.peerPort !== undefined && words`--peer-port ${peer.port}`}`
}

/** Whether `change-ip` with the arguments in `wish` turns the endpoints `from` into those of the node. */
function leadsTo(node: Node, wish: RequestedMove, from: Endpoints): boolean {
  const hadTwoAddresses = from.peer.address !== from.client.address
  // `change-ip` rejects a single new address for a member with different addresses for peers and clients.
  return !(hadTwoAddresses && wish.address !== undefined) && sameEndpoints(endpointsAfterMove(from, wish), node)
}
