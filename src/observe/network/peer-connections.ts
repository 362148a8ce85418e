import { X509Certificate } from 'node:crypto'

import { layoutOf } from '#deployed/layout.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { canonicalAddress, isAddress } from '#inventory/network/address.ts'
import { bytesOfIp, canonicalIp } from '#pki/sans.ts'
import { isHealthy, memberList } from '../members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '../state.ts'

/**
 * Lists the members to which the member of `host` must be connected after its restart, as the argument of `reach_peers`
 * in reach-peers.sh. Each is a word `NAME=PATTERN`, where the regular expression matches the member's peer socket in
 * /proc/net/tcp. Omits the members for which the restart would wait in vain: those that are down, those that no other
 * member reaches, and those that this host could not dial before either (`cutOff`).
 */
export function peersToReach(observed: ObservedState, host: NodeName, cutOff: readonly NodeName[] = []): string {
  const hostState = reached(observed, host)
  const members = memberList(observed) ?? []
  return reachedHosts(observed)
    .filter(([name, other]) => name !== host && isHealthy(other) && !cutOff.includes(name))
    .flatMap(([name, { etcd }]) => {
      const urls = members.find(({ id }) => id === etcd?.status?.memberId)?.peerUrls ?? []
      const patterns = urls.map((url) => remoteSocketPattern(url, hostState)).join('|')
      return urls.length === 0 || !isReached(observed, name, patterns) ? [] : [`${name}=${patterns}`]
    })
    .join(' ')
}

/**
 * A connection to one of these peer URLs shows that the member runs, even if its own host cannot be read. A connection
 * outlives the DNS record by which it was opened. So for a name, it also counts if it leads to no other member.
 */
export function hasPeerConnection(observed: ObservedState, urls: readonly string[]): boolean {
  const sockets = urls.flatMap((url) => socketAddressIn(url) ?? [])
  return reachedHosts(observed).some(([, hostState]) =>
    sockets.some(({ address, port }) => {
      const remotes = remoteAddresses(hostState, port)
      const inKernel = (addresses: string[]): Set<string> =>
        new Set(addresses.map((each) => inKernelFormat(each, hostState)))
      if (!remotes.isDisjointFrom(inKernel(addressesOf(address, hostState)))) return true
      return !isAddress(address) && !remotes.isSubsetOf(inKernel(addressesOfOthers(observed, address, hostState)))
    }),
  )
}

/**
 * Whether this host's member is connected to one of these peer URLs. Each of `peerConnections` is `LOCAL REMOTE STATE`
 * as in /proc/net/tcp: in hex, and with the state 01 if it is established.
 */
export function hasConnectionTo(hostState: ReachedHost, urls: readonly string[]): boolean {
  return urls.some((url) => {
    const isTo = new RegExp(` ${remoteSocketPattern(url, hostState)} 01$`)
    return hostState.etcd?.peerConnections?.some((connection) => isTo.test(connection)) === true
  })
}

/**
 * Whether another member is connected to `peer`. Also true if fewer than two others report their connections, which is
 * too little evidence that `peer` is cut off.
 */
function isReached(observed: ObservedState, peer: NodeName, patterns: string): boolean {
  const isTo = new RegExp(` (${patterns}) 01$`)
  const others = reachedHosts(observed).filter(([name]) => name !== peer)
  const reports = others.flatMap(([, { etcd }]) => (etcd?.peerConnections === undefined ? [] : [etcd.peerConnections]))
  return reports.length < 2 || reports.flat().some((connection) => isTo.test(connection))
}

/**
 * A pattern for the addresses in a member's peer certificate, in the format of /proc/net/tcp. Only connections from
 * these count: a peer rejects the others, but after a DNS query of up to 10 s, during which they look established.
 */
export function certificateAddressPattern(cluster: Cluster, hostState: ReachedHost | undefined): string {
  return peerCertificateAddresses(cluster, hostState)
    .map((address) => inKernelFormat(address, hostState))
    .join('|')
}

/** Returns the addresses in the host's current peer certificate, or none if TLS is off or it cannot be read. */
export function peerCertificateAddresses(cluster: Cluster, hostState: ReachedHost | undefined): string[] {
  const text = hostState?.files.get(layoutOf(cluster).peerCert)?.text
  if (cluster.tls.mode === 'off' || text === undefined) return []
  try {
    const names = new X509Certificate(text).subjectAltName?.split(', ') ?? []
    const addresses = names.filter((name) => name.startsWith('IP Address:')).map((name) => name.slice(11))
    return addresses.map((address) => canonicalIp(address) ?? address)
  } catch {
    return []
  }
}

/**
 * Whether a member has a connection to at least one healthy peer. Also true if it is unhealthy or its connections are
 * unknown. A rolling restart begins with the members for which this is false. So one peer is enough: the connection to
 * a peer that has just restarted may still be missing, and that must not move the leader to the front.
 */
export function reachesPeers(cluster: Cluster, observed: ObservedState, host: NodeName): boolean {
  const hostState = reached(observed, host)
  const connections = hostState?.etcd?.peerConnections
  if (connections === undefined || !isHealthy(hostState)) return true
  const peers = peersToReach(observed, host).split(' ')
  // There is no healthy peer to reach.
  if (peers[0] === '') return true
  const localAddresses = certificateAddressPattern(cluster, hostState) || '[0-9A-F]+'
  return peers.some((peer) => {
    const isTo = new RegExp(`^(${localAddresses}):.* (${peer.slice(peer.indexOf('=') + 1)}) 01$`)
    return connections.some((connection) => isTo.test(connection))
  })
}

/**
 * Whether a member has working connections to the peer at these URLs. etcd keeps at least two; a single one may be an
 * attempt that the peer is about to reject. False if the host cannot resolve a name, as connections show addresses.
 */
export function isConnectedTo(
  cluster: Cluster,
  hostState: ReachedHost | undefined,
  peerUrls: readonly string[],
): boolean {
  const patterns = peerUrls.map((url) => remoteSocketPattern(url, hostState))
  // Only the pattern for an unresolved name begins with a bracket.
  if (patterns.length === 0 || patterns.some((pattern) => pattern.startsWith('['))) return false
  const isTo = new RegExp(
    `^(${certificateAddressPattern(cluster, hostState) || '[0-9A-F]+'}):.* (${patterns.join('|')}) 01$`,
  )
  return (hostState?.etcd?.peerConnections ?? []).filter((connection) => isTo.test(connection)).length >= 2
}

export function portInHex(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, '0')
}

/** Converts an IPv4 address back from the kernel's format. */
export function kernelAddressText(words: string): string {
  const bytes = (words.match(/../g) ?? []).map((byte) => Number.parseInt(byte, 16))
  return bytes.length === 4 ? bytes.toReversed().join('.') : ''
}

/**
 * A regular expression for the address and port of this URL in /proc/net/tcp. It matches any address if the host cannot
 * resolve the name.
 */
function remoteSocketPattern(url: string, hostState: ReachedHost | undefined): string {
  const { address = '', port = 0 } = socketAddressIn(url) ?? {}
  const known = addressesOf(address, hostState).map((each) => inKernelFormat(each, hostState))
  const pattern = known.length > 1 ? `(${known.join('|')})` : (known[0] ?? '[0-9A-F]+')
  return `${pattern}:${portInHex(port)}`
}

/** The address itself, or those to which this host resolves the name. */
function addressesOf(addressOrName: string, hostState: ReachedHost | undefined): string[] {
  const canonical = canonicalAddress(addressOrName)
  if (isAddress(canonical)) return [canonical]
  return (hostState?.etcd?.resolved ?? []).filter(({ name }) => name === canonical).map(({ address }) => address)
}

/**
 * The addresses at which `dialer` reaches the members other than that with the DNS name `name`. Those of their hosts
 * are included, because DNS may be down.
 */
function addressesOfOthers(observed: ObservedState, name: string, dialer: ReachedHost): string[] {
  const isOther = (address: string): boolean => canonicalAddress(address) !== canonicalAddress(name)
  const othersIn = (urls: readonly string[]): string[] =>
    urls.flatMap((url) => socketAddressIn(url)?.address ?? []).filter(isOther)
  const listed = othersIn((memberList(observed) ?? []).flatMap(({ peerUrls }) => peerUrls))
  const resolved = (dialer.etcd?.resolved ?? []).map((each) => each.name).filter(isOther)
  const ofHosts = reachedHosts(observed).flatMap(([, { process, addresses }]) => {
    const isOfOther = othersIn([process?.environment['ETCD_INITIAL_ADVERTISE_PEER_URLS'] ?? '']).length > 0
    return isOfOther ? addresses.flatMap(({ address }) => canonicalIp(address) ?? []) : []
  })
  return [...[...listed, ...resolved].flatMap((each) => addressesOf(each, dialer)), ...ofHosts]
}

/** The addresses, in the kernel's format, to whose `port` this host has an established connection. */
function remoteAddresses({ etcd }: ReachedHost, port: number): Set<string> {
  const remote = new RegExp(` ([0-9A-F]+):${portInHex(port)} 01$`)
  return new Set(etcd?.peerConnections?.flatMap((connection) => remote.exec(connection)?.[1] ?? []))
}

function inKernelFormat(address: string, hostState: Pick<ReachedHost, 'machine'> | undefined): string {
  const bytes = [...bytesOfIp(address)]
  const words = [0, 4, 8, 12].filter((at) => at < bytes.length).map((at) => bytes.slice(at, at + 4))
  // The kernel prints 32-bit words in the byte order of the machine.
  const ordered = words.flatMap((word) => (hostState?.machine === 's390x' ? word : word.toReversed()))
  return ordered.map((byte) => byte.toString(16).toUpperCase().padStart(2, '0')).join('')
}
