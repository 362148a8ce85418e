import { placeText } from '#base/place-text.ts'
import { suggest } from '#base/suggest.ts'
import { asWarnings, errorOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { isHealthy, isLeader } from '#observe/members.ts'
import { listedUrls, type FailedLink } from '#observe/network/failed-links.ts'
import { openingCommand } from '#observe/network/firewall.ts'
import { absentAddresses } from '#observe/network/missing-addresses.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { leadsBack } from './addresses/loopback.ts'
import { peerNameProblems } from './addresses/peer-names.ts'

export interface LinkPurpose {
  /** The nodes that the run changes. */
  targets: readonly NodeName[]
  /** The nodes that get a new member, although they may have one now. */
  newMembers: readonly NodeName[]
  /** The run adds or removes a member. It starts no other one, so it waits for none that is cut off. */
  changesMembers: boolean
}

/**
 * Checks that a host reaches the peer ports of the others. A new member or address needs all of its links. A link
 * between two existing members only gets a warning: it must not block a start, and the quorum check decides on a stop.
 */
export function peerLinkProblems(
  cluster: Cluster,
  node: Node,
  observed: ObservedState,
  { targets, newMembers, changesMembers }: LinkPurpose,
): Problem[] {
  const on = reached(observed, node.name)
  const exists = (each: Node): boolean => !newMembers.includes(each.name) && hasMemberAtAddress(cluster, each, observed)
  const unhealthy = targets.filter((name) => reached(observed, name) && !isHealthy(reached(observed, name)))
  const wouldOnlyWait =
    !changesMembers && unhealthy.includes(node.name) && unhealthy.every((name) => cannotJoin(name, observed))
  return cluster.nodes.flatMap((other) => {
    const problems = on === undefined ? [] : problemsBetween(cluster, { node, on }, other, observed)
    return problems.length > 0 && exists(node) && exists(other) && !wouldOnlyWait ? asWarnings(problems) : problems
  })
}

/** Explains why a member cannot use a peer port. */
export function failedLinkProblem(cluster: Cluster, { from, to, cause }: FailedLink, observed: ObservedState): Problem {
  const there = cluster.nodes.find(({ name }) => name === to)
  const { address, port } = there?.peer ?? {}
  const tried = `connect to ${there === undefined ? to : placeText(there.peer)} from ${from}`
  if (cause === 'unresolved')
    return errorOn(from, {
      code: 'peer-name-unknown',
      message: `${from} cannot resolve ${address}, the peer address of ${to}`,
      tried: `getent ahosts ${address}`,
      next: 'add the name to DNS or to /etc/hosts on all hosts, or correct it in the inventory',
    })
  if (cause === 'unroutable')
    return errorOn(from, {
      code: 'peer-no-route',
      message: `${from} has no route to ${address}, the peer address of ${to}`,
      tried,
      next: `compare \`ip route\` on ${from} with the address; if the hosts have both, use their IPv4 or their IPv6 addresses for all`,
    })
  const [wrongName] = peerNameProblems(cluster, { from, to }, observed)
  if (wrongName !== undefined) return wrongName
  if (cause === 'no connection' || cause === 'wrong name')
    return errorOn(from, {
      code: 'peer-port-blocked',
      message: `the member on ${from} has no connection to the peer port of ${to}`,
      tried: `look for a connection to port ${port} in /proc/net/tcp`,
      next: `find the cause: ${suggest`diagnose`}`,
    })
  const on = reached(observed, to)
  return errorOn(from, {
    code: 'peer-port-blocked',
    message: `${from} cannot connect to the peer port of ${to}: ${
      cause === 'blocked' ? 'no answer, so it is probably blocked' : 'a firewall rejects it'
    }`,
    tried,
    answered: answers[cause],
    next: there === undefined || on === undefined ? [] : waysToOpen(from, there, on),
  })
}

const answers = {
  blocked: 'nothing within 2 s (a free port would refuse at once)',
  rejected: 'No route to host (a free port would refuse)',
  refused: 'Connection refused, although the member listens',
}

function problemsBetween(
  cluster: Cluster,
  { node, on }: { node: Node; on: ReachedHost },
  other: Node,
  observed: ObservedState,
): Problem[] {
  const misresolved = peerNameProblems(cluster, { from: node.name, to: other.name }, observed)
  const cause = on.peers.get(other.name)
  // Other checks report peers that are unreachable, or lack their own address.
  if (cause === undefined || !hasItsAddress(other, observed)) return misresolved
  if (leadsBack(node, other))
    return [
      ...misresolved,
      errorOn(node.name, {
        message: `${node.name} cannot reach ${other.name} at ${other.peer.address}: this address leads back to ${node.name} itself`,
        tried: 'compare the addresses in the inventory',
        next: `set the address of ${other.name} to one at which the other hosts reach it`,
      }),
    ]
  return cause === 'open'
    ? misresolved
    : [failedLinkProblem(cluster, { from: node.name, to: other.name, cause }, observed)]
}

function hasMemberAtAddress(cluster: Cluster, node: Node, observed: ObservedState): boolean {
  const on = reached(observed, node.name)
  if (on?.formed === undefined || !hasWholeMember(clusterOn(cluster, node), on)) return false
  return listedUrls(cluster, node, observed).length > 0
}

/** A member that reaches neither the leader nor, without one, any peer would only wait until its time is up. */
function cannotJoin(name: NodeName, observed: ObservedState): boolean {
  const leaders = reachedHosts(observed).filter(([, on]) => isHealthy(on) && isLeader(on))
  const needed = (leaders.length > 0 ? leaders : reachedHosts(observed)).filter(([other]) => other !== name)
  return (
    needed.length > 0 && needed.every(([other]) => (reached(observed, name)?.peers.get(other) ?? 'open') !== 'open')
  )
}

function hasItsAddress({ name, peer }: Node, observed: ObservedState): boolean {
  const host = reached(observed, name)
  return host !== undefined && absentAddresses([peer.listen], host).length === 0
}

/** etcd-deploy never changes a firewall; it only shows the command that opens the port. */
function waysToOpen(from: NodeName, there: Node, on: ReachedHost): string[] {
  const opening = openingCommand(there, on)
  const port = `open TCP port ${there.peer.port} on ${there.name} for all members`
  if (opening !== undefined)
    return [`${port}; ${opening.firewall} is active there: ${opening.command}`, 'then run the same command again']
  if (on.firewall?.kind === 'none')
    return [
      `${port}: no firewall is active on ${there.name} itself, so check the outgoing rules on ${from}, and the network between the hosts (security group, router)`,
    ]
  return [`${port} (firewall, security group)`]
}
