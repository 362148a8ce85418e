import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'

import { layoutOf } from '#deployed/layout.ts'
import { placeIn } from '#etcd/reported-url.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { bytesOfIp, canonicalIp } from '#pki/sans.ts'
import { isHealthy, memberList } from '../members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '../state.ts'

/**
 * The healthy members that a restarted member must reach, for `reach_peers`: `NAME=ENDS`, where ENDS matches the
 * addresses at which etcd dials them, in the format of /proc/net/tcp. Members that are down, that no other member
 * reaches, or that are in `cutOff`, are omitted, so that they do not block restarts.
 */
export function peersToReach(observed: ObservedState, host: NodeName, cutOff: readonly NodeName[] = []): string {
  const on = reached(observed, host)
  const members = memberList(observed) ?? []
  return reachedHosts(observed)
    .filter(([name, other]) => name !== host && isHealthy(other) && !cutOff.includes(name))
    .flatMap(([name, { etcd }]) => {
      const urls = members.find(({ id }) => id === etcd?.status?.memberId)?.peerUrls ?? []
      const ends = urls.map((url) => remoteEnd(url, on)).join('|')
      return urls.length === 0 || !isReached(observed, name, ends) ? [] : [`${name}=${ends}`]
    })
    .join(' ')
}

/** A connection to one of these peer URLs shows that the member runs, even if its own host cannot be read. */
export function hasPeerConnection(observed: ObservedState, urls: readonly string[]): boolean {
  return reachedHosts(observed).some(([, on]) => hasConnectionTo(on, urls))
}

export function hasConnectionTo(on: ReachedHost, urls: readonly string[]): boolean {
  return urls.some((url) => {
    const isTo = new RegExp(` ${remoteEnd(url, on)} 01$`)
    return on.etcd?.peerConnections?.some((connection) => isTo.test(connection)) === true
  })
}

/** Returns true if another member is connected to this one, or if fewer than two members report their connections. */
function isReached(observed: ObservedState, peer: NodeName, ends: string): boolean {
  const isTo = new RegExp(` (${ends}) 01$`)
  const others = reachedHosts(observed).filter(([name]) => name !== peer)
  const known = others.flatMap(([, { etcd }]) => (etcd?.peerConnections === undefined ? [] : [etcd.peerConnections]))
  return known.length < 2 || known.flat().some((connection) => isTo.test(connection))
}

/**
 * The addresses in a member's peer certificate, in the format of /proc/net/tcp. A peer rejects connections from other
 * addresses, but only after a DNS query of up to 10 s. Until then, such a connection looks valid.
 */
export function namedAddresses(cluster: Cluster, on: ReachedHost | undefined): string {
  return peerCertificateAddresses(cluster, on)
    .map((address) => inKernelFormat(address, on))
    .join('|')
}

/** Returns the addresses in the host's current peer certificate, or none if TLS is off or it cannot be read. */
export function peerCertificateAddresses(cluster: Cluster, on: ReachedHost | undefined): string[] {
  const text = on?.files.get(layoutOf(cluster).peerCert)?.text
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
 * Whether a member has a connection to at least one healthy peer. Also true if its connections are unknown. A
 * connection to each peer is not required: one that has just restarted may still be missing, and the leader would be
 * restarted before the others.
 */
export function reachesPeers(cluster: Cluster, observed: ObservedState, host: NodeName): boolean {
  const on = reached(observed, host)
  const connections = on?.etcd?.peerConnections
  if (connections === undefined || !isHealthy(on)) return true
  const peers = peersToReach(observed, host).split(' ')
  if (peers[0] === '') return true
  const named = namedAddresses(cluster, on) || '[0-9A-F]+'
  return peers.some((peer) => {
    const isTo = new RegExp(`^(${named}):.* (${peer.slice(peer.indexOf('=') + 1)}) 01$`)
    return connections.some((connection) => isTo.test(connection))
  })
}

/**
 * Whether a member has working connections to the peer at these URLs. etcd keeps at least two; a single one may be an
 * attempt that the peer is about to reject. False if a URL has a name, as the connections only show addresses.
 */
export function isConnectedTo(cluster: Cluster, on: ReachedHost | undefined, peerUrls: readonly string[]): boolean {
  const ends = peerUrls.map((url) => remoteEnd(url, on))
  if (ends.length === 0 || ends.some((end) => end.startsWith('['))) return false
  const isTo = new RegExp(`^(${namedAddresses(cluster, on) || '[0-9A-F]+'}):.* (${ends.join('|')}) 01$`)
  return (on?.etcd?.peerConnections ?? []).filter((connection) => isTo.test(connection)).length >= 2
}

export function portInHex(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, '0')
}

/** Converts an IPv4 address back from the kernel's format. */
export function addressOf(words: string): string {
  const bytes = (words.match(/../g) ?? []).map((byte) => Number.parseInt(byte, 16))
  return bytes.length === 4 ? bytes.toReversed().join('.') : ''
}

function remoteEnd(url: string, on: Pick<ReachedHost, 'machine'> | undefined): string {
  const place = placeIn(url)
  const address = canonicalIp(place?.address ?? '') ?? ''
  const end = portInHex(place?.port ?? 0)
  // Only the host can resolve a name to an address.
  if (isIP(address) === 0) return `[0-9A-F]+:${end}`
  return `${inKernelFormat(address, on)}:${end}`
}

function inKernelFormat(address: string, on: Pick<ReachedHost, 'machine'> | undefined): string {
  const bytes = [...bytesOfIp(address)]
  const words = [0, 4, 8, 12].filter((at) => at < bytes.length).map((at) => bytes.slice(at, at + 4))
  // The kernel prints 32-bit words in the byte order of the machine.
  const ordered = words.flatMap((word) => (on?.machine === 's390x' ? word : word.toReversed()))
  return ordered.map((byte) => byte.toString(16).toUpperCase().padStart(2, '0')).join('')
}
