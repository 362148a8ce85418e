import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Endpoints } from '#inventory/model.ts'
import type { Move } from '#inventory/move.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { memberNameOn } from '#observe/members.ts'
import { absentAddresses } from '#observe/network/missing-addresses.ts'
import { takenPorts } from '#observe/network/port-conflicts.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { checkHostIsFree } from '#preflight/foreign-host.ts'

/** Reasons why members cannot move to their new addresses, found before any file is written. */
export function checkMoves(cluster: Cluster, moves: readonly Move[], observed: ObservedState): Problem[] {
  return moves.flatMap((move) => {
    const node = cluster.nodes.find(({ name }) => name === move.node)
    const occupiedHostProblems = node === undefined ? [] : checkHostIsFree(cluster, { ...node, ...move.to }, observed)
    if (occupiedHostProblems.length > 0) return occupiedHostProblems
    const addressProblems = [
      ...checkSameMember(cluster, move, observed),
      ...checkEndpointsFree(cluster, moves, move),
      ...checkNotLoopback(cluster, move),
    ]
    // If the address itself is wrong, whether the host has it does not matter.
    return addressProblems.length > 0
      ? addressProblems
      : [...checkHostHasAddress(move, observed), ...checkPortsFree(cluster, move, observed)]
  })
}

/**
 * Refuses if the host at the new address runs another member of this cluster. SSH does not notice the mix-up, as
 * known_hosts has the key of that host too.
 */
function checkSameMember(cluster: Cluster, { node, to }: Move, observed: ObservedState): Problem[] {
  const hostState = reached(observed, node)
  const name = hostState && memberNameOn(cluster, hostState)
  if (hostState === undefined || name === undefined || name === node) return []
  // SSH tries the address in the inventory first. A floating address, or a new lease, may have moved it to another host.
  const present = cluster.nodes.find((each) => each.name === node)?.ssh.host ?? ''
  const has = (wanted: string): boolean => hostState.addresses.some(({ address }) => address === wanted)
  if (![to.peer.address, to.client.address].some((address) => address === present || has(address)))
    return refusalOn(node, {
      code: 'host-of-another',
      message: `${has(present) ? present : `${present} or ${to.peer.address}`} leads to the host of ${name}, not to that of ${node}`,
      tried: `SSH to ${present} for ${node}`,
      next: `set ssh: { host: '${to.peer.address}' } for ${node} in the inventory, if that is its own address; then run the same command again`,
    })
  return refusalOn(node, {
    code: 'host-of-another',
    message: `the host that answers has the member ${name}, not ${node}`,
    tried: `look at ${to.peer.address} for ${node}`,
    next: [
      `correct the address: ${name} needs this one`,
      'if hosts have swapped addresses: give each a temporary one (ip addr add), set it as ssh.host in the inventory, and run change-ip --map with the temporary addresses first',
    ],
  })
}

/** Refuses a new endpoint that another member has now or is moving to, because etcd lists each peer URL only once. */
function checkEndpointsFree(cluster: Cluster, moves: readonly Move[], { node, to }: Move): Problem[] {
  const endpointsOfOthers = cluster.nodes
    .filter(({ name }) => name !== node)
    .flatMap((other) => {
      const move = moves.find((each) => each.node === other.name)
      const allEndpoints = move === undefined ? [other] : [move.from, move.to]
      return allEndpoints
        .flatMap(endpointTexts)
        .map((endpoint) => ({ name: other.name, endpoint, isMoving: move !== undefined }))
    })
  const clash = endpointsOfOthers.find(({ endpoint }) => endpointTexts(to).includes(endpoint))
  if (clash === undefined) return []
  return refusalOn(node, {
    message: `${clash.endpoint} belongs to ${clash.name}`,
    tried: 'compare with the present and new addresses of the other members',
    next: clash.isMoving
      ? `move ${clash.name} first, with a separate command: one command cannot swap two members`
      : 'choose an address that no other member has',
  })
}

function endpointTexts({ peer, client }: Endpoints): string[] {
  return [peer, client].map(({ address, port }) => `${address} port ${port}`)
}

/** Refuses a loopback address for peers, at which each of the other members would connect to itself. */
function checkNotLoopback({ nodes }: Cluster, { node, to: { peer } }: Move): Problem[] {
  if (nodes.length === 1 || !isLoopbackHost(peer.address)) return []
  return refusalOn(node, {
    message: `${peer.address} is a loopback address, at which the other members cannot reach ${node}`,
    tried: 'compare with the addresses of the other members',
    next: 'choose an address or name at which the others reach the host',
  })
}

/** Refuses a listen address that the host does not have, because etcd would fail to start. */
function checkHostHasAddress({ node, from, to }: Move, observed: ObservedState): Problem[] {
  const hostState = reached(observed, node)
  if (hostState === undefined) return []
  return absentAddresses([to.peer.listen, to.client.listen], hostState).flatMap((address) =>
    refusalOn(node, {
      code: 'address-missing',
      message: `the host does not have the address ${address}, on which etcd must listen`,
      tried: 'read the addresses of its interfaces',
      answered: hostState.addresses.map((each) => each.address).join(', '),
      next: [
        `add that address to the host first, and keep ${from.peer.address} until the member has moved, if possible`,
        'behind NAT: set peer.listen and client.listen in the inventory to an address of the host',
      ],
    }),
  )
}

/** Refuses a port on which another program listens. The restart would fail after etcd has recorded the new peer URL. */
function checkPortsFree(cluster: Cluster, { node, from, to }: Move, observed: ObservedState): Problem[] {
  const hostState = reached(observed, node)
  // The member's own ports are no conflict. When a move is rolled back, those that the host is configured with can
  // differ from `from`.
  const currentEndpoints = [from, hostState && endpointsOn(cluster, hostState)].filter((each) => each !== undefined)
  const currentPorts = currentEndpoints.flatMap(({ peer, client }) => [peer.port, client.port])
  const ports = takenPorts(to, hostState?.listening ?? []).filter(({ port }) => !currentPorts.includes(port))
  return ports.flatMap(({ what, port }) =>
    refusalOn(node, {
      message: `another program listens on port ${port}, the member's new ${what} port`,
      tried: 'read /proc/net/tcp',
      next: `choose another port, or stop that program (ss -ltnp 'sport = :${port}' shows it)`,
    }),
  )
}
