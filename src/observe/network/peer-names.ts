import type { Cluster, NodeName } from '#inventory/model.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { reached, type ObservedState } from '../state.ts'

/**
 * Returns the host to which `from` resolves the name of `to`, if that is `from` itself or a third node. This happens on
 * clones that keep the hosts file of the original.
 */
export function wrongHostOfName(
  { nodes }: Cluster,
  { from, to }: { from: NodeName; to: NodeName },
  observed: ObservedState,
): NodeName | undefined {
  const address = reached(observed, from)?.peerAddresses?.get(to)
  const peer = nodes.find(({ name }) => name === to)?.peer
  // `localhost` is correct in the hosts file and wrong in the inventory, which another check reports.
  if (address === undefined || peer === undefined || isLoopbackHost(peer.address)) return undefined
  const has = (name: NodeName): boolean =>
    reached(observed, name)?.addresses.some((hostAddress) => hostAddress.address === address) === true
  if (has(to)) return undefined
  return address.startsWith('127.') || address === '::1' || has(from) ? from : nodes.find(({ name }) => has(name))?.name
}
