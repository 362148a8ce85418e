import { usageError } from '#base/errors.ts'
import type { Endpoints, NodeName, PeerEndpoint, SshTarget } from './model.ts'
import { isAddress } from './network/address.ts'
import { defaultListen } from './network/endpoint.ts'
import { listensOf } from './network/urls.ts'

/** A member whose address, DNS name or port changes. */
export interface Move {
  node: NodeName
  from: Endpoints
  to: Endpoints
}

/**
 * The change that the user asks for: replacements of old addresses, or new values for one member. `peer` and `client`
 * are the new addresses of these endpoints.
 */
export interface RequestedMove {
  node: NodeName
  /** Old address → new address. */
  replace?: ReadonlyMap<string, string>
  /** New address for peers and clients, only valid if both use the same address now. */
  address?: string
  peer?: string
  client?: string
  peerPort?: number
  clientPort?: number
}

/** Returns the member's endpoints after the change. */
export function endpointsAfterMove(from: Endpoints, request: RequestedMove): Endpoints {
  const { address, peer, client } = request
  if (address !== undefined && from.peer.address !== from.client.address)
    throw usageError(
      `${request.node} has different addresses for peers (${from.peer.address}) and clients (${from.client.address})`,
      `instead of the argument ${address}, write --peer ${address}, --client ${address}, or both`,
    )
  const toPeer = peer ?? address
  const toClient = client ?? address
  let to = from
  if (toPeer !== undefined) to = { ...to, peer: replacedIn(to.peer, from.peer.address, toPeer) }
  if (toClient !== undefined) to = { ...to, client: clientReplaced(to.client, from.client.address, toClient) }
  for (const [before, after] of request.replace ?? [])
    to = { peer: replacedIn(to.peer, before, after), client: clientReplaced(to.client, before, after) }
  return {
    peer: { ...to.peer, port: request.peerPort ?? to.peer.port },
    client: { ...to.client, port: request.clientPort ?? to.client.port },
  }
}

export function sameEndpoints(a: Endpoints, b: Endpoints): boolean {
  return JSON.stringify(comparable(a)) === JSON.stringify(comparable(b))
}

/** Returns all addresses that the member advertises or listens on. */
export function addressesOf({ peer, client }: Endpoints): string[] {
  return [...new Set([peer.address, ...listensOf(peer), client.address, ...listensOf(client), ...client.advertise])]
}

/**
 * Returns the SSH targets to try, as the host may have its old or its new address. The address in the inventory comes
 * first. Until the inventory is edited, that is the old one, so a mistyped new address does not lead to a wrong host
 * while the old one answers.
 */
export function sshTargetsDuringMove(ssh: SshTarget, move: Move): SshTarget[] {
  return [...new Set([ssh.host, ...sshAddressChange(ssh, move)])].map((host) => ({ ...ssh, host }))
}

/** Returns the SSH target after the move. It stays the same if SSH uses an address of its own. */
export function sshTargetAfterMove(ssh: SshTarget, move: Move): SshTarget {
  return { ...ssh, host: sshAddressChange(ssh, move).at(-1) ?? ssh.host }
}

/** If SSH uses the member's client or peer address, returns its old and its new value. Otherwise the list is empty. */
function sshAddressChange({ host }: SshTarget, { from, to }: Move): readonly string[] {
  const oldAndNew = (['client', 'peer'] as const).map((kind) => [from[kind].address, to[kind].address])
  return oldAndNew.find((pair) => pair.includes(host)) ?? []
}

/**
 * Replaces the address `before` by `after` in an endpoint. etcd cannot listen on a DNS name: if the new address is one,
 * it listens on all addresses.
 */
function replacedIn<T extends PeerEndpoint>(endpoint: T, before: string, after: string): T {
  const listen = defaultListen(after)
  // The first listen address changes if it is the old address, or if a DNS name is replaced by an IP address.
  const listenFollowsAddress =
    endpoint.listen === before || (endpoint.address === before && !isAddress(before) && isAddress(after))
  const { alsoListen: _, ...rest } = endpoint
  const all = [
    ...new Set(
      listensOf(endpoint).map((each, index) =>
        each === before || (index === 0 && listenFollowsAddress) ? listen : each,
      ),
    ),
  ]
  // 0.0.0.0 replaces all other listen addresses, because etcd could not bind the same port a second time.
  const [first = listen, ...alsoListen] = all.includes('0.0.0.0') ? ['0.0.0.0'] : all
  return {
    ...rest,
    address: endpoint.address === before ? after : endpoint.address,
    listen: first,
    ...(alsoListen.length > 0 && { alsoListen }),
  } as T
}

function clientReplaced(client: Endpoints['client'], before: string, after: string): Endpoints['client'] {
  const advertise = client.advertise.map((each) => (each === before ? after : each))
  return { ...replacedIn(client, before, after), advertise }
}

/** The values as lists, so that their JSON does not depend on the order of keys. */
function comparable({ peer, client }: Endpoints): unknown[] {
  return [
    [peer.address, peer.port, listensOf(peer)],
    [client.address, client.port, listensOf(client), client.advertise],
  ]
}

export function endpointsText({ peer, client }: Endpoints): string {
  const descriptions = [
    `${peer.address} (peers: port ${peer.port})`,
    `${client.address} (clients: port ${client.port})`,
  ]
  return peer.address === client.address
    ? `${peer.address} (ports ${peer.port}, ${client.port})`
    : descriptions.join(' and ')
}

/** Drops all other properties, such as those of a whole node. */
export function onlyEndpoints({ peer, client }: Endpoints): Endpoints {
  return { peer, client }
}
