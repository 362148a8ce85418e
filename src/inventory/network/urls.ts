import { socketAddressText } from '#base/place-text.ts'
import type { ClientEndpoint, Cluster, Endpoints, Node } from '../model.ts'

/** URLs need brackets around IPv6 addresses: `https://[fd00::1]:2379`. */
function url(scheme: 'http' | 'https', address: string, port: number): string {
  return `${scheme}://${socketAddressText({ address, port })}`
}

/** The URL at which the other members reach this one. */
export function peerUrl(cluster: Cluster, node: Node): string {
  return url(peerScheme(cluster), node.peer.address, node.peer.port)
}

/** The peer URL for the endpoints that a member had before its address changed. */
export function formerPeerUrl(cluster: Cluster, { peer }: Endpoints): string {
  return url(peerScheme(cluster), peer.address, peer.port)
}

export function clientUrls(cluster: Cluster, node: Node): string[] {
  return node.client.advertise.map((address) => url(schemeAt(cluster, node, address), address, node.client.port))
}

/**
 * The value of advertise-client-urls, normally just `clientUrls`. `tls enable` moves a running cluster to TLS: first
 * the peers, then, after a pause in which the user reconfigures them, the clients. In that pause, members advertise
 * both http and https, because clients such as Patroni replace their endpoints with this list: with only https they
 * would fail before they have their certificate, and with only http they could not try https.
 */
export function advertisedUrls(cluster: Cluster, node: Node): string[] {
  const { plain, ...tls } = cluster.tls
  // `tls.plain` is set only during `tls enable`, and says which connections still work without TLS. If those of the
  // peers no longer do, add the URLs that the member will have without `plain`.
  const httpsUrls = plain?.peers === false ? clientUrls({ ...cluster, tls }, node) : []
  return [...new Set([...clientUrls(cluster, node), ...httpsUrls])]
}

/** The advertised URLs at which other hosts reach the member. Those on loopback count only if it has no others. */
export function outsideClientUrls(cluster: Cluster, node: Node): string[] {
  const advertise = node.client.advertise.filter((address) => !isLoopbackHost(address))
  return clientUrls(cluster, advertise.length === 0 ? node : { ...node, client: { ...node.client, advertise } })
}

/**
 * Returns the URL for programs on the member's own host. If the certificate lacks the local address, `node.dialed` has
 * a name to use instead.
 */
export function localClientUrl(cluster: Cluster, node: Node): string {
  return url(clientScheme(cluster), node.dialed ?? localClientAddress(node), node.client.port)
}

/**
 * The address at which programs on the member's own host reach it. Prefers loopback, unless the member serves plain
 * http there: these programs need TLS, as their certificate is what makes them etcd's user root.
 */
export function localClientAddress({ client }: Node): string {
  const local = clientAddresses(client).find((address) => isLoopback(address) || isWildcard(address))
  if (local === undefined || client.loopback === 'http') return client.listen
  if (isLoopback(local)) return local
  // A socket on `::` does not accept IPv4 if the host sets bindv6only, but it always accepts ::1.
  return local === '::' ? '::1' : '127.0.0.1'
}

export function listenPeerUrls(cluster: Cluster, { peer }: Node): string[] {
  return listensOf(peer).map((address) => url(peerScheme(cluster), address, peer.port))
}

export function listenClientUrls(cluster: Cluster, node: Node): string[] {
  const { client } = node
  const addresses = clientAddresses(client)
  // A client port can serve http and https at the same time, a peer port cannot.
  if (cluster.tls.plain?.clients === true)
    return (['http', 'https'] as const).flatMap((scheme) => addresses.map((each) => url(scheme, each, client.port)))
  // During an address change, the member may listen at its previous endpoint (`formerly`) too.
  if (node.formerly?.served !== true)
    return addresses.map((address) => url(schemeAt(cluster, node, address), address, client.port))
  const sockets = [client, node.formerly.client].flatMap((each) =>
    clientAddresses(each).map((address) => ({ address, port: each.port })),
  )
  // etcd cannot bind a port for both a wildcard and a single address, so the wildcard replaces the address.
  const wildcardAt = (port: number) => sockets.find((each) => each.port === port && isWildcard(each.address))
  const bound = sockets.map((socket) => wildcardAt(socket.port) ?? socket)
  return [...new Set(bound.map(({ address, port }) => url(schemeAt(cluster, node, address), address, port)))]
}

/** The addresses that the inventory names in `listen`. */
export function listensOf({ listen, alsoListen = [] }: Pick<ClientEndpoint, 'listen' | 'alsoListen'>): string[] {
  return [listen, ...alsoListen]
}

/** All addresses on which the member listens for clients: those of the inventory, and by default 127.0.0.1. */
function clientAddresses(client: Pick<ClientEndpoint, 'listen' | 'alsoListen' | 'loopback'>): string[] {
  const named = listensOf(client)
  const needsNoLoopback =
    client.loopback === false || named.some((address) => isWildcard(address) || isLoopback(address))
  return needsNoLoopback ? named : [...named, '127.0.0.1']
}

/** Returns the value of initial-cluster: `node1=https://10.0.0.1:2380,…`. */
export function initialCluster(cluster: Cluster): string {
  return cluster.nodes.map((node) => `${node.name}=${peerUrl(cluster, node)}`).join(',')
}

function peerScheme({ tls }: Cluster): 'http' | 'https' {
  return tls.mode === 'off' || tls.plain?.peers === true ? 'http' : 'https'
}

function clientScheme({ tls }: Cluster): 'http' | 'https' {
  return tls.mode === 'off' || tls.plain?.clients === true ? 'http' : 'https'
}

/** The scheme of the client port at one address. `client.loopback: 'http'` turns TLS off on loopback addresses. */
function schemeAt(cluster: Cluster, { client }: Node, address: string): 'http' | 'https' {
  const isPlain = client.loopback === 'http' && isLoopbackHost(address)
  return isPlain ? 'http' : clientScheme(cluster)
}

export function isWildcard(address: string): boolean {
  return address === '0.0.0.0' || address === '::'
}

export function isLoopback(address: string): boolean {
  return address === '::1' || address.startsWith('127.')
}

/** Like `isLoopback`, but also true for `localhost`. */
export function isLoopbackHost(address: string): boolean {
  return address === 'localhost' || isLoopback(address)
}
