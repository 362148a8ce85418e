import { BlockList, isIP } from 'node:net'

import type { ObservedAddress, ReachedHost } from './state.ts'

/**
 * The addresses of a host from which its member may connect to peers: etcd compares them with the peer certificate.
 * Service addresses (keepalived, kube-vip, MetalLB) move between hosts and are never a source. A certificate with such
 * an address would be reissued after each move, so clients need it in `sans`. An address that a route names as its
 * source always counts.
 */
export function sourceAddresses({ addresses }: Pick<ReachedHost, 'addresses'>): string[] {
  return addresses
    .filter((observed) => observed.isRouteSource === true || !isUnused(observed, addresses))
    .map(({ address }) => address)
}

/**
 * The source addresses from which a host can dial these addresses: those in the same network as the target, or every
 * one of the same family if the target is behind a router. A target that is a name adds none: etcd then resolves the
 * names in the certificate.
 */
export function sourcesTowards(host: Pick<ReachedHost, 'addresses'>, targets: readonly string[]): string[] {
  const sources = new Set(sourceAddresses(host))
  const sourceCandidates = host.addresses.filter(({ address }) => sources.has(address))
  const used = targets.flatMap((target) => {
    const sameFamily = sourceCandidates.filter(({ address }) => isIP(address) === isIP(target))
    // An unused address is among the candidates only because a route names it as its source. It counts for every
    // target, as the destination of that route is not known here.
    const direct = sameFamily.filter(
      (observed) => isInNetworkOf(observed, target) || isUnused(observed, host.addresses),
    )
    return (direct.length > 0 ? direct : sameFamily).map(({ address }) => address)
  })
  return [...new Set(used)]
}

/** Whether the host connects from this address only if a route says so. */
function isUnused(observed: ObservedAddress, all: readonly ObservedAddress[]): boolean {
  return virtualDevice.test(observed.device) || isNoSource(observed) || isFloating(observed, all)
}

function isInNetworkOf({ address, prefix }: ObservedAddress, target: string): boolean {
  if (prefix === undefined) return false
  const family = isIP(target) === 6 ? 'ipv6' : 'ipv4'
  const network = new BlockList()
  network.addSubnet(address, prefix, family)
  return network.check(target, family)
}

/** Devices of containers and services: kube-ipvs0 alone may hold hundreds of addresses that come and go. */
export const virtualDevice =
  /^(docker|br-[0-9a-f]{12}$|veth|cni|flannel|cali|cilium|lxc|kube-ipvs|nodelocaldns|tunl|weave|virbr|dummy)/

/**
 * The kernel uses no secondary IPv4 address and no deprecated IPv6 address for new connections. It may use temporary
 * ones (RFC 8981), but they change within a day, too often for a certificate: that needs `sans` and a permanent
 * address.
 */
function isNoSource({ flags = [] }: ObservedAddress): boolean {
  return flags.some((flag) => ['secondary', 'deprecated', 'temporary'].includes(flag))
}

/**
 * An address without its own network usually belongs to a service: kube-vip and keepalived add such addresses, also to
 * the loopback device. Exceptions are the only address of a device (some clouds give hosts a single /32) and addresses
 * from DHCP.
 */
function isFloating(
  { address, device, prefix, flags = [] }: ObservedAddress,
  all: readonly ObservedAddress[],
): boolean {
  const isIpv6 = address.includes(':')
  if (prefix !== (isIpv6 ? 128 : 32) || flags.includes('dynamic')) return false
  const others = all.filter((other) => other.device === device && other.address.includes(':') === isIpv6)
  return device === 'lo' || others.some((other) => other.prefix !== prefix && !isNoSource(other))
}
