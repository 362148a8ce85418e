import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'

/**
 * Refuses if a host resolves the name of another member to itself or to a third host. This happens on clones that keep
 * the hosts file of the original.
 */
export function peerNameProblems(
  cluster: Cluster,
  { from: name, to: other }: { from: NodeName; to: NodeName },
  observed: ObservedState,
): Problem[] {
  const on = reached(observed, name)
  const address = on?.peerAddresses?.get(other)
  const peer = cluster.nodes.find((node) => node.name === other)?.peer
  // `localhost` is correct in the hosts file and wrong in the inventory, which another check reports.
  if (on === undefined || address === undefined || peer === undefined || isLoopbackHost(peer.address)) return []
  const whose = isOwn(address, on)
    ? name
    : cluster.nodes.find((node) => isThirds(address, node, [name, other], observed))?.name
  if (whose === undefined || hasAddress(address, reached(observed, other))) return []
  const label = peer.address === other ? other : `${peer.address} (${other})`
  return refusalOn(name, {
    code: 'peer-name-wrong',
    message: `${name} resolves ${label} to ${address}, ${whose === name ? 'its own address' : `the address of ${whose}`}`,
    tried: `getent ahosts ${peer.address}`,
    next: `correct /etc/hosts on ${name}, or the DNS: the name must lead to the address at which the others reach ${other}`,
  })
}

function isOwn(address: string, on: ReachedHost): boolean {
  return address.startsWith('127.') || address === '::1' || hasAddress(address, on)
}

function isThirds(address: string, { name }: Node, both: readonly string[], observed: ObservedState): boolean {
  return !both.includes(name) && hasAddress(address, reached(observed, name))
}

function hasAddress(address: string, on: ReachedHost | undefined): boolean {
  return on?.addresses.some((own) => own.address === address) === true
}
