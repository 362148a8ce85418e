import type { Voter } from '#etcd/quorum.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { listenSockets } from '#inventory/network/listening.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { canonicalIp } from '#pki/sans.ts'
import { holdsIn } from '../holds.ts'
import { isHealthy, isLeader, memberList, memberOfNode, voters } from '../members.ts'
import { reached, type ObservedState, type ObservedPeerPort, type ReachedHost } from '../state.ts'
import { hasConnectionTo } from './peer-connections.ts'
import { wrongHostOfName } from './peer-names.ts'

/** A link is the connection from one member to the peer port of another. This describes one that does not work. */
export interface FailedLink {
  from: NodeName
  to: NodeName
  /**
   * The result of a failed test connection to the port, or one of these. `wrong name`: `from` resolves the name of `to`
   * to another host. `no connection`: the host can connect, but its member does not, for example because it is
   * rejected.
   */
  cause: Exclude<ObservedPeerPort, 'open'> | 'wrong name' | 'no connection'
}

/**
 * Returns the failed links between healthy members, one for each direction. Links that were not checked are omitted. A
 * link counts as failed if new connections fail while old ones still work, because the next restart of either member
 * would break it.
 */
export function failedLinks(cluster: Cluster, observed: ObservedState): FailedLink[] {
  const members = cluster.nodes.flatMap((node) => {
    const hostState = reached(observed, node.name)
    return hostState !== undefined && isHealthy(hostState)
      ? { node, hostState, urls: listedUrls(cluster, node, observed) }
      : []
  })
  return members.flatMap((from) => {
    const others = members.filter((to) => to !== from && to.urls.length > 0)
    // If a member shows no connection to any peer, it may use a proxy or run in a container. A missing connection then
    // proves nothing.
    const showsConnections = others.some(({ urls }) => hasConnectionTo(from.hostState, urls))
    return others.flatMap((to) => {
      const link = { from: from.node.name, to: to.node.name }
      if (wrongHostOfName(cluster, link, observed) !== undefined) return { ...link, cause: 'wrong name' as const }
      const cause =
        failureOfPort(from.hostState, to) ??
        (showsConnections && lacksConnection(from.hostState, to) ? 'no connection' : undefined)
      return cause === undefined ? [] : { ...link, cause }
    })
  })
}

/** Returns the voters, each with the members that it cannot reach (`cutFrom`), and whether it is the leader. */
export function linkedVoters(cluster: Cluster, observed: ObservedState): Voter[] {
  const failed = failedLinks(cluster, observed)
  const all = voters(cluster, observed)
  const holds = all.every(({ health }) => health === 'healthy') ? undefined : holdsIn(cluster, observed)
  return all.map((voter) => {
    const isHeld = voter.health !== 'healthy' && holds?.has(voter.name) === true
    const hostState = reached(observed, voter.name)
    const cutFrom = failed.filter(({ from }) => from === voter.name).map(({ to }) => to)
    return { ...voter, cutFrom, leads: hostState !== undefined && isLeader(hostState), ...(isHeld && { isHeld }) }
  })
}

/**
 * Sorts the nodes with the fewest failed links first. etcd refuses a change of members through a member that lacks
 * links.
 */
export function bestLinkedFirst(cluster: Cluster, observed: ObservedState): Node[] {
  const failed = failedLinks(cluster, observed)
  const count = ({ name }: Node): number => failed.filter(({ from, to }) => from === name || to === name).length
  return cluster.nodes.toSorted((a, b) => count(a) - count(b))
}

/** Returns the members that this host cannot connect to because of the network or DNS, which no restart would fix. */
export function undialable(cluster: Cluster, host: NodeName, observed: ObservedState): NodeName[] {
  return failedLinks(cluster, observed).flatMap(({ from, to, cause }) =>
    from === host && cause !== 'no connection' ? to : [],
  )
}

/**
 * Returns a node's peer URLs from etcd's member list. Returns none if the inventory has another address, as during
 * `change-ip`; its links are then not judged.
 */
export function listedUrls(cluster: Cluster, node: Node, observed: ObservedState): readonly string[] {
  const { name, peer, formerly } = node
  // Without quorum, etcd returns no list. Trust the inventory then, unless the node is moving (`formerly` is set).
  if (memberList(observed) === undefined) return formerly === undefined ? [peerUrl(cluster, node)] : []
  const urls = memberOfNode(cluster, name, observed)?.peerUrls ?? []
  const matchesInventory = urls
    .map(socketAddressIn)
    .some((socket) => socket?.port === peer.port && normalizeAddress(socket.address) === normalizeAddress(peer.address))
  return matchesInventory ? urls : []
}

function normalizeAddress(address: string): string {
  return canonicalIp(address) ?? address.toLowerCase()
}

interface Peer {
  node: Node
  hostState: ReachedHost
  urls: readonly string[]
}

function failureOfPort(from: ReachedHost, { node, hostState }: Peer): FailedLink['cause'] | undefined {
  const result = from.peerPorts?.get(node.name)
  // By default, a firewall's rejection looks like a port on which nothing listens. So a refusal counts as a failure
  // only if the member was listening.
  return result === 'open' || (result === 'refused' && !hasListened(node, hostState, from)) ? undefined : result
}

/** Whether both members have run long enough to connect, but the first has no connection to the second. */
function lacksConnection(from: ReachedHost, { hostState, urls }: Peer): boolean {
  return [from, hostState].every(({ process }) => (process?.upS ?? 0) >= timeToConnectS) && !hasConnectionTo(from, urls)
}

/** Whether the member of `node` was listening at the dialled address by the time that `dialer` tested its peer port. */
function hasListened(node: Node, hostState: ReachedHost, dialer: ReachedHost): boolean {
  const startedMs = hostState.clock.latestMs - (hostState.process?.upS ?? 0) * 1000
  const dialled = ['0.0.0.0', '::', node.peer.listen, dialer.peerAddresses?.get(node.name)]
  const sockets = listenSockets(hostState.process?.environment['ETCD_LISTEN_PEER_URLS'] ?? '')
  const listens = sockets.some(({ address, port }) => port === node.peer.port && dialled.includes(address))
  return listens && startedMs + timeToListenMs < dialer.clock.latestMs
}

/** After its start, etcd needs at most this long to open its ports, and to connect to its peers. */
const timeToListenMs = 2000
const timeToConnectS = 10
