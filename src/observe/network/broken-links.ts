import type { Voter } from '#etcd/quorum.ts'
import { placeIn } from '#etcd/reported-url.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { canonicalIp } from '#pki/sans.ts'
import { isHealthy, isLeader, memberOfNode, voters } from '../members.ts'
import { reached, type ObservedState, type PeerPort, type ReachedHost } from '../state.ts'
import { hasConnectionTo } from './peer-connections.ts'
import { takenPorts } from './port-conflicts.ts'

/** A member that cannot use the peer port of another one. */
export interface FailedLink {
  from: NodeName
  to: NodeName
  /** `unused`: the host can connect, but its member has no connection, for example because it is rejected. */
  cause: Exclude<PeerPort, 'open'> | 'unused'
}

/** Returns the failed links between healthy members, one for each direction. What was not read is not among them. */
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
      const cause = failureOfPort(from.on, to) ?? (showsConnections && isUnused(from.on, to) ? 'unused' : undefined)
      return cause === undefined ? [] : { from: from.node.name, to: to.node.name, cause }
    })
  })
}

/** Returns the links that the quorum cannot count on. Open connections go on working when a name no longer resolves. */
export function cutLinks(cluster: Cluster, observed: ObservedState): FailedLink[] {
  return failedLinks(cluster, observed).filter(({ cause }) => cause !== 'unresolved')
}

/** Returns the voters as the quorum check needs them. */
export function linkedVoters(cluster: Cluster, observed: ObservedState): Voter[] {
  const cut = cutLinks(cluster, observed)
  return voters(cluster, observed).map((voter) => {
    const on = reached(observed, voter.name)
    const cutFrom = cut.filter(({ from }) => from === voter.name).map(({ to }) => to)
    return { ...voter, cutFrom, leads: on !== undefined && isLeader(on) }
  })
}

/** Returns the members that this host cannot dial, whether or not its member is restarted. */
export function undialable(cluster: Cluster, host: NodeName, observed: ObservedState): NodeName[] {
  return failedLinks(cluster, observed).flatMap(({ from, to, cause }) =>
    from === host && cause !== 'unused' ? to : [],
  )
}

/** Returns the peer URLs in etcd's list, or none if the inventory has another address, as during `change-ip`. */
export function listedUrls(cluster: Cluster, { name, peer }: Node, observed: ObservedState): readonly string[] {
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

function isUnused(from: ReachedHost, { on, urls }: Peer): boolean {
  return [from, on].every(({ process }) => (process?.upS ?? 0) >= connectS) && !hasConnectionTo(from, urls)
}

/** Whether the member had opened its peer port before the other host was read. */
function hasListened(node: Node, on: ReachedHost, reader: ReachedHost): boolean {
  const startedMs = on.clock.latestMs - (on.process?.upS ?? 0) * 1000
  const listens = takenPorts(node, on.listening).some(({ what }) => what === 'peer')
  return listens && startedMs + listenMs < reader.clock.latestMs
}

/** After its start, etcd needs at most this long to open its ports, and to connect to its peers. */
const listenMs = 2000
const connectS = 10
