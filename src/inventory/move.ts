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

/** The change that the user asks for: replacements of old addresses, or new values for one member. */
export interface Wish {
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
export function wished(from: Endpoints, wish: Wish): Endpoints {
  const { address, peer, client } = wish
  if (address !== undefined && from.peer.address !== from.client.address)
    throw usageError(
      `${wish.node} has different addresses for peers (${from.peer.address}) and clients (${from.client.address})`,
      `instead of the argument ${address}, write --peer ${address}, --client ${address}, or both`,
    )
  const [toPeer, toClient] = [peer ?? address, client ?? address]
  let to = from
  if (toPeer !== undefined) to = { ...to, peer: replacedIn(to.peer, from.peer.address, toPeer) }
  if (toClient !== undefined) to = { ...to, client: clientReplaced(to.client, from.client.address, toClient) }
  for (const [before, after] of wish.replace ?? [])
    to = { peer: replacedIn(to.peer, before, after), client: clientReplaced(to.client, before, after) }
  return {
    peer: { ...to.peer, port: wish.peerPort ?? to.peer.port },
    client: { ...to.client, port: wish.clientPort ?? to.client.port },
  }
}

export function sameEndpoints(a: Endpoints, b: Endpoints): boolean {
  return JSON.stringify(inOrder(a)) === JSON.stringify(inOrder(b))
}

/** Returns all addresses that the member advertises or listens on. */
export function addressesOf({ peer, client }: Endpoints): string[] {
  return [...new Set([peer.address, ...listensOf(peer), client.address, ...listensOf(client), ...client.advertise])]
}

/**
 * Returns the SSH targets to try, as the host may have its old or its new address. The address in the inventory comes
 * first. Before the inventory is edited, that is the old one: so a mistyped new address leads to no other host.
 */
export function placesOf(ssh: SshTarget, move: Move): SshTarget[] {
  return [...new Set([ssh.host, ...endsAt(ssh, move)])].map((host) => ({ ...ssh, host }))
}

/** Returns the SSH target after the move. It stays the same if SSH uses an address of its own. */
export function placeAfter(ssh: SshTarget, move: Move): SshTarget {
  return { ...ssh, host: endsAt(ssh, move).at(-1) ?? ssh.host }
}

/** Returns the old and the new address of the endpoint that SSH uses too, if there is one. */
function endsAt({ host }: SshTarget, { from, to }: Move): readonly string[] {
  const ends = (['client', 'peer'] as const).map((kind) => [from[kind].address, to[kind].address])
  return ends.find((pair) => pair.includes(host)) ?? []
}

/** etcd cannot listen on a DNS name: if the new address is one, it listens on all addresses. */
function replacedIn<T extends PeerEndpoint>(end: T, before: string, after: string): T {
  const listen = defaultListen(after)
  const bindsBefore = end.listen === before || (end.address === before && !isAddress(before) && isAddress(after))
  const { alsoListen: _, ...rest } = end
  const all = [
    ...new Set(listensOf(end).map((each, index) => (each === before || (index === 0 && bindsBefore) ? listen : each))),
  ]
  // 0.0.0.0 replaces all other listen addresses, because etcd could not bind the same port a second time.
  const [first = listen, ...alsoListen] = all.includes('0.0.0.0') ? ['0.0.0.0'] : all
  return {
    ...rest,
    address: end.address === before ? after : end.address,
    listen: first,
    ...(alsoListen.length > 0 && { alsoListen }),
  } as T
}

function clientReplaced(client: Endpoints['client'], before: string, after: string): Endpoints['client'] {
  const advertise = client.advertise.map((each) => (each === before ? after : each))
  return { ...replacedIn(client, before, after), advertise }
}

function inOrder({ peer, client }: Endpoints): unknown[] {
  return [
    [peer.address, peer.port, listensOf(peer)],
    [client.address, client.port, listensOf(client), client.advertise],
  ]
}

export function placeIn({ peer, client }: Endpoints): string {
  const places = [`${peer.address} (peers: port ${peer.port})`, `${client.address} (clients: port ${client.port})`]
  return peer.address === client.address ? `${peer.address} (ports ${peer.port}, ${client.port})` : places.join(' and ')
}

export function endpoints({ peer, client }: Endpoints): Endpoints {
  return { peer, client }
}
