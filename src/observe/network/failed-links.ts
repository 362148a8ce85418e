import type { Voter } from '#etcd/quorum.ts'
import { placeIn } from '#etcd/reported-url.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { socketsIn } from '#inventory/network/listening.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { canonicalIp } from '#pki/sans.ts'
import { isHealthy, isLeader, memberList, memberOfNode, voters } from '../members.ts'
import { reached, type ObservedState, type PeerPort, type ReachedHost } from '../state.ts'
import { hasConnectionTo } from './peer-connections.ts'
import { wrongHostOfName } from './peer-names.ts'

/** A member that cannot use the peer port of another one. */
export interface FailedLink {
  from: NodeName
  to: NodeName
  /** `no connection`: the host can connect, but its member does not, for example because it is rejected. */
  cause: Exclude<PeerPort, 'open'> | 'wrong name' | 'no connection'
}

/**
 * Returns the failed links between healthy members, one for each direction. What was not read is not among them. A link
 * that only lives on open connections has failed too, as the next restart at either end would end it.
 */
export function failedLinks(cluster: Cluster, observed: ObservedState): FailedLink[] {
  const members = cluster.nodes.flatMap((node) => {
    const on = reached(observed, node.name)
    return on !== undefined && isHealthy(on) ? { node, on, urls: listedUrls(cluster, node, observed) } : []
  })
  return members.flatMap((from) => {
    const others = members.filter((to) => to !== from && to.urls.length > 0)
    // A member without a visible connection to any peer may use a proxy, or run in a container.
    const showsConnections = others.some(({ urls }) => hasConnectionTo(from.on, urls))
    return others.flatMap((to) => {
      const link = { from: from.node.name, to: to.node.name }
      if (wrongHostOfName(cluster, link, observed) !== undefined) return { ...link, cause: 'wrong name' as const }
      const cause =
        failureOfPort(from.on, to) ?? (showsConnections && lacksConnection(from.on, to) ? 'no connection' : undefined)
      return cause === undefined ? [] : { ...link, cause }
    })
  })
}

/** Returns the voters as the quorum check needs them. */
export function linkedVoters(cluster: Cluster, observed: ObservedState): Voter[] {
  const cut = failedLinks(cluster, observed)
  return voters(cluster, observed).map((voter) => {
    const on = reached(observed, voter.name)
    const cutFrom = cut.filter(({ from }) => from === voter.name).map(({ to }) => to)
    return { ...voter, cutFrom, leads: on !== undefined && isLeader(on) }
  })
}

/** Sorts the nodes with the fewest failed links first. etcd refuses a change of members through one that lacks links. */
export function bestLinkedFirst(cluster: Cluster, observed: ObservedState): Node[] {
  const failed = failedLinks(cluster, observed)
  const count = ({ name }: Node): number => failed.filter(({ from, to }) => from === name || to === name).length
  return cluster.nodes.toSorted((a, b) => count(a) - count(b))
}

/** Returns the members that this host cannot dial, whether or not its member is restarted. */
export function undialable(cluster: Cluster, host: NodeName, observed: ObservedState): NodeName[] {
  return failedLinks(cluster, observed).flatMap(({ from, to, cause }) =>
    from === host && cause !== 'no connection' ? to : [],
  )
}

/** Returns the peer URLs in etcd's list, or none if the inventory has another address, as during `change-ip`. */
export function listedUrls(cluster: Cluster, node: Node, observed: ObservedState): readonly string[] {
  const { name, peer, formerly } = node
  // Without quorum, etcd returns no list.
  if (memberList(observed) === undefined) return formerly === undefined ? [peerUrl(cluster, node)] : []
  const urls = memberOfNode(cluster, name, observed)?.peerUrls ?? []
  const isOwn = urls.map(placeIn).some((at) => at?.port === peer.port && plain(at.address) === plain(peer.address))
  return isOwn ? urls : []
}

function plain(address: string): string {
  return canonicalIp(address) ?? address.toLowerCase()
}

interface Peer {
  node: Node
  on: ReachedHost
  urls: readonly string[]
}

function failureOfPort(from: ReachedHost, { node, on }: Peer): FailedLink['cause'] | undefined {
  const port = from.peerPorts?.get(node.name)
  // A firewall's default way to reject looks like a free port.
  return port === 'open' || (port === 'refused' && !hasListened(node, on, from)) ? undefined : port
}

function lacksConnection(from: ReachedHost, { on, urls }: Peer): boolean {
  return [from, on].every(({ process }) => (process?.upS ?? 0) >= connectS) && !hasConnectionTo(from, urls)
}

/** Whether the member had opened its peer port before the other host was read. */
function hasListened(node: Node, on: ReachedHost, reader: ReachedHost): boolean {
  const startedMs = on.clock.latestMs - (on.process?.upS ?? 0) * 1000
  const dialled = ['0.0.0.0', '::', node.peer.listen, reader.peerAddresses?.get(node.name)]
  const sockets = socketsIn(on.process?.environment['ETCD_LISTEN_PEER_URLS'] ?? '')
  const listens = sockets.some(({ address, port }) => port === node.peer.port && dialled.includes(address))
  return listens && startedMs + listenMs < reader.clock.latestMs
}

/** After its start, etcd needs at most this long to open its ports, and to connect to its peers. */
const listenMs = 2000
const connectS = 10
