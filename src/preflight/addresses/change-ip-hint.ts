import { suggest, words } from '#base/suggest.ts'
import type { Endpoints, Node } from '#inventory/model.ts'
import { sameEndpoints, wished, type Wish } from '#inventory/move.ts'

/**
 * The `change-ip` command that moves a member from its present peer URL to the one in the edited inventory. If its
 * flags cannot express all differences from the present endpoints (`stands`), the command has no flags and reads the
 * new addresses from the inventory.
 */
export function changeIpLine(node: Node, [before, after]: [URL, URL], stands: Endpoints | undefined): string {
  const { name, peer, client } = node
  const hasNewAddress = before.hostname !== after.hostname
  const isWhole = peer.address === client.address
  const wish: Wish = {
    node: name,
    ...(hasNewAddress ? { [isWhole ? 'address' : 'peer']: peer.address } : {}),
    ...(before.port === after.port ? {} : { peerPort: peer.port }),
  }
  if (stands !== undefined && !leadsTo(node, wish, stands)) return suggest`change-ip`
  const address = hasNewAddress && words`${!isWhole && '--peer'} ${peer.address}`
  return suggest`change-ip ${name} ${address} ${wish.peerPort !== undefined && words`--peer-port ${peer.port}`}`
}

function leadsTo(node: Node, wish: Wish, from: Endpoints): boolean {
  const hasTwo = from.peer.address !== from.client.address
  return !(hasTwo && wish.address !== undefined) && sameEndpoints(wished(from, wish), node)
}
