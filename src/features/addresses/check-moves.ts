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
    const foreign = node === undefined ? [] : checkHostIsFree(cluster, { ...node, ...move.to }, observed)
    if (foreign.length > 0) return foreign
    const wrong = [...otherMembers(cluster, move, observed), ...taken(cluster, moves, move), ...loopback(cluster, move)]
    // If the address itself is wrong, whether the host has it does not matter.
    return wrong.length > 0 ? wrong : [...absent(move, observed), ...inUse(cluster, move, observed)]
  })
}

/** The host at the new address may be the host of another member, whose key is in known_hosts too. */
function otherMembers(cluster: Cluster, { node, to }: Move, observed: ObservedState): Problem[] {
  const on = reached(observed, node)
  const name = on && memberNameOn(cluster, on)
  if (name === undefined || name === node) return []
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

/** Checks the present and the new endpoints of all other members, because etcd lists each peer URL only once. */
function taken(cluster: Cluster, moves: readonly Move[], { node, to }: Move): Problem[] {
  const others = cluster.nodes
    .filter(({ name }) => name !== node)
    .flatMap((other) => {
      const move = moves.find((each) => each.node === other.name)
      const places = move === undefined ? [other] : [move.from, move.to]
      return places.flatMap(placesIn).map((place) => ({ name: other.name, place, leaves: move !== undefined }))
    })
  const found = others.find(({ place }) => placesIn(to).includes(place))
  if (found === undefined) return []
  return refusalOn(node, {
    message: `${found.place} belongs to ${found.name}`,
    tried: 'compare with the present and new addresses of the other members',
    next: found.leaves
      ? `move ${found.name} first, with a separate command: one command cannot swap two members`
      : 'choose an address that no other member has',
  })
}

function placesIn({ peer, client }: Endpoints): string[] {
  return [peer, client].map(({ address, port }) => `${address} port ${port}`)
}

/** Each host has its own loopback address, so the other members would connect to themselves. */
function loopback({ nodes }: Cluster, { node, to: { peer } }: Move): Problem[] {
  if (nodes.length === 1 || !isLoopbackHost(peer.address)) return []
  return refusalOn(node, {
    message: `${peer.address} is a loopback address, at which the other members cannot reach ${node}`,
    tried: 'compare with the addresses of the other members',
    next: 'choose an address or name at which the others reach the host',
  })
}

/** etcd would fail to start, because it could not listen on such an address. */
function absent({ node, from, to }: Move, observed: ObservedState): Problem[] {
  const on = reached(observed, node)
  if (on === undefined) return []
  return absentAddresses([to.peer.listen, to.client.listen], on).flatMap((address) =>
    refusalOn(node, {
      code: 'address-missing',
      message: `the host does not have the address ${address}, on which etcd must listen`,
      tried: 'read the addresses of its interfaces',
      answered: on.addresses.map((each) => each.address).join(', '),
      next: [
        `add that address to the host first, and keep ${from.peer.address} until the member has moved, if possible`,
        'behind NAT: set peer.listen and client.listen in the inventory to an address of the host',
      ],
    }),
  )
}

/** The restart would fail after etcd has already recorded the new peer URL. */
function inUse(cluster: Cluster, { node, from, to }: Move, observed: ObservedState): Problem[] {
  const on = reached(observed, node)
  // If a move is rolled back, the member may still use its previous ports.
  const isAt = [from, on && endpointsOn(cluster, on)].filter((place) => place !== undefined)
  const own = isAt.flatMap(({ peer, client }) => [peer.port, client.port])
  const ports = takenPorts(to, on?.listening ?? []).filter(({ port }) => !own.includes(port))
  return ports.flatMap(({ what, port }) =>
    refusalOn(node, {
      message: `another program listens on port ${port}, the member's new ${what} port`,
      tried: 'read /proc/net/tcp',
      next: `choose another port, or stop that program (ss -ltnp 'sport = :${port}' shows it)`,
    }),
  )
}
