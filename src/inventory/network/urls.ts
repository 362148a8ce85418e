import { placeText } from '#base/place-text.ts'
import type { ClientEndpoint, Cluster, Endpoints, Node } from '../model.ts'

/** URLs need brackets around IPv6 addresses: `https://[fd00::1]:2379`. */
function url(scheme: 'http' | 'https', address: string, port: number): string {
  return `${scheme}://${placeText({ address, port })}`
}

export function peerUrl(cluster: Cluster, node: Node): string {
  return url(peerScheme(cluster), node.peer.address, node.peer.port)
}

export function formerPeerUrl(cluster: Cluster, { peer }: Endpoints): string {
  return url(peerScheme(cluster), peer.address, peer.port)
}

export function clientUrls(cluster: Cluster, node: Node): string[] {
  return node.client.advertise.map((address) => url(schemeAt(cluster, node, address), address, node.client.port))
}

/**
 * In the pause of `tls enable`, members advertise both schemes. Patroni replaces its endpoints by this list: with https
 * alone it would fail before it has its certificate, and with http alone it could not try https.
 */
export function advertisedUrls(cluster: Cluster, node: Node): string[] {
  const { plain, ...tls } = cluster.tls
  const later = plain?.peers === false ? clientUrls({ ...cluster, tls }, node) : []
  return [...new Set([...clientUrls(cluster, node), ...later])]
}

/** The advertised URLs at which other hosts reach the member. Those on loopback count only if it has no others. */
export function outsideClientUrls(cluster: Cluster, node: Node): string[] {
  const advertise = node.client.advertise.filter((address) => !isLoopbackHost(address))
  return clientUrls(cluster, advertise.length === 0 ? node : { ...node, client: { ...node.client, advertise } })
}

/** Returns the URL for programs on the member's own host. */
export function localClientUrl(cluster: Cluster, node: Node): string {
  return url(clientScheme(cluster), node.dialed ?? localClientAddress(node), node.client.port)
}

/** Prefers loopback, unless the member has no TLS there: a client without a certificate is not etcd's user root. */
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
  if (node.formerly?.served !== true)
    return addresses.map((address) => url(schemeAt(cluster, node, address), address, client.port))
  const places = [client, node.formerly.client].flatMap((each) =>
    clientAddresses(each).map((address) => ({ address, port: each.port })),
  )
  // etcd cannot bind a port for one address beside a wildcard.
  const wildcardAt = (port: number) => places.find((each) => each.port === port && isWildcard(each.address))
  const bound = places.map((place) => wildcardAt(place.port) ?? place)
  return [...new Set(bound.map(({ address, port }) => url(schemeAt(cluster, node, address), address, port)))]
}

/** The addresses that the inventory names in `listen`. */
export function listensOf({ listen, alsoListen = [] }: Pick<ClientEndpoint, 'listen' | 'alsoListen'>): string[] {
  return [listen, ...alsoListen]
}

/** All addresses on which the member listens for clients. */
function clientAddresses(client: Pick<ClientEndpoint, 'listen' | 'alsoListen' | 'loopback'>): string[] {
  const named = listensOf(client)
  const addsNone = client.loopback === false || named.some((address) => isWildcard(address) || isLoopback(address))
  return addsNone ? named : [...named, '127.0.0.1']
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

/** Also for the name that leads to a loopback address on every host. */
export function isLoopbackHost(address: string): boolean {
  return address === 'localhost' || isLoopback(address)
}
