import { shellFile } from '#base/shell-file.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { NodeName } from '#inventory/model.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { portInHex } from '#observe/network/peer-connections.ts'
import type { ProbeOf } from '#observe/probe/parsed.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'

declare module '#observe/state.ts' {
  interface ReachedHost {
    /** The connections of the member's process. Undefined if they could not be read. */
    memberSockets?: readonly MemberSocket[] | undefined
  }
}

/** `local` and `remote` are `ADDRESS:PORT` in hex, as in /proc/net/tcp. */
export interface MemberSocket {
  local: string
  remote: string
  inode: string
}

/**
 * A client's TLS connection to a member. etcd checks revocations only in the handshake, so it survives a revocation.
 */
export interface OpenConnection {
  /** Inode and remote address, which tell this connection from any later one. */
  id: string
  isAtPeerPort: boolean
}

export const memberSocketsProbe: ProbeOf = ({ service }) => ({
  name: 'member-sockets',
  script: { text: script, args: [service.name] },
  parse: ({ code, stdout }) => ({ memberSockets: code === 0 ? parseSockets(stdout) : undefined }),
})

/**
 * Parses the output of read-sockets.sh. Every member listens, so output without a listening socket is incomplete, and
 * gives undefined.
 */
export function parseSockets(text: string): MemberSocket[] | undefined {
  const lines = text.split('\n').map((line) => line.split(' '))
  const inodes = new Set(lines.flatMap(([word, inode]) => (word === 'inode' ? [inode] : [])))
  const sockets = lines.flatMap(([local = '', remote = '', state, inode = '']) =>
    inodes.has(inode)
      ? [{ local: unmapped(local), remote: unmapped(remote), inode, listens: state === tcpListen }]
      : [],
  )
  if (!sockets.some(({ listens }) => listens)) return undefined
  return sockets.flatMap(({ listens, ...socket }) => (listens ? [] : [socket]))
}

/**
 * Returns the TLS connections to a member that a revocation may have to end, or undefined if they are unknown. Leaves
 * out those of the members themselves: their links, and the connection of etcd's gateway to its own member.
 */
export function openConnections(observed: ObservedState, host: NodeName): OpenConnection[] | undefined {
  const hostState = reached(observed, host)
  if (hostState?.process === undefined) return []
  const { environment } = hostState.process
  // The sockets of all members, with `local` and `remote` swapped, so that they match the other end of their
  // connection. Loopback sockets of other hosts are left out, as they could match by chance.
  const memberConnections = new Set(
    reachedHosts(observed).flatMap(([name, { memberSockets = [] }]) =>
      memberSockets.flatMap(({ local, remote }) => (name === host || !isLoopback(local) ? `${remote} ${local}` : [])),
    ),
  )
  const urlsIn = (names: string[]): string[] => names.flatMap((name) => environment[name]?.split(',') ?? [])
  // A port without a revocation list has no connection that a revocation must end.
  const peerUrls = environment['ETCD_PEER_CRL_FILE'] === undefined ? [] : urlsIn(['ETCD_LISTEN_PEER_URLS'])
  const clientUrls = environment['ETCD_CLIENT_CRL_FILE'] === undefined ? [] : urlsIn(clientListeners)
  return hostState.memberSockets?.flatMap(({ local, remote, inode }) => {
    if (memberConnections.has(`${local} ${remote}`)) return []
    const isAtPeerPort = hasTls(local, peerUrls)
    return isAtPeerPort || hasTls(local, clientUrls) ? [{ id: `${inode} ${remote}`, isAtPeerPort }] : []
  })
}

/** Predicts the state of a member that has just started. */
export const withoutSockets: Partial<ReachedHost> = { memberSockets: [] }

const clientListeners = ['ETCD_LISTEN_CLIENT_URLS', 'ETCD_LISTEN_CLIENT_HTTP_URLS', 'ETCD_LISTEN_METRICS_URLS']

/**
 * Whether this local address serves TLS. A member may serve plain HTTP on loopback, at the port that has TLS on its
 * other addresses.
 */
function hasTls(local: string, urls: readonly string[]): boolean {
  const atPort = urls.flatMap((url) => {
    const socketAddress = socketAddressIn(url)
    if (socketAddress === undefined || !local.endsWith(`:${portInHex(socketAddress.port)}`)) return []
    return [{ isTls: url.startsWith('https:'), isOnLoopback: isLoopbackHost(socketAddress.address) }]
  })
  const onLoopback = isLoopback(local) ? atPort.filter(({ isOnLoopback }) => isOnLoopback) : []
  return (onLoopback.length > 0 ? onLoopback : atPort).some(({ isTls }) => isTls)
}

/** 127.0.0.1 and ::1, in both byte orders. */
function isLoopback(address: string): boolean {
  return /^(?:0100007F|7F000001|0{24}01000000|0{31}1):/.test(address)
}

/** Turns an IPv4-mapped IPv6 address, which a socket that listens on all addresses shows, back into IPv4. */
function unmapped(address: string): string {
  return address.replace(/^0{16}(?:FFFF0000|0000FFFF)(?=\w{8}:)/, '')
}

/** The state LISTEN in /proc/net/tcp. */
const tcpListen = '0A'

const script = shellFile(import.meta.url, './read-sockets.sh')
