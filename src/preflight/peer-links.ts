import { socketAddressText } from '#base/place-text.ts'
import { suggest } from '#base/suggest.ts'
import { asWarnings, errorOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { isHealthy, isLeader } from '#observe/members.ts'
import { listedUrls, type FailedLink } from '#observe/network/failed-links.ts'
import { openingCommand } from '#observe/network/firewall.ts'
import { absentAddresses } from '#observe/network/missing-addresses.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { leadsBack } from './addresses/loopback.ts'
import { peerNameProblems } from './addresses/peer-names.ts'

/**
 * A link is the connection from one host to the peer port of another. Whether a failed link is an error or a warning
 * depends on what the run is about to do, which this describes.
 */
export interface LinkPurpose {
  /** The nodes that the run changes. */
  targets: readonly NodeName[]
  /** The nodes that get a new member, although they may have one now. */
  newMembers: readonly NodeName[]
  /**
   * The run adds or removes a member. It starts no other member, so it does not wait for one that cannot reach its
   * peers.
   */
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
  const hostState = reached(observed, node.name)
  const isExistingMember = (each: Node): boolean =>
    !newMembers.includes(each.name) && hasMemberAtAddress(cluster, each, observed)
  const toStart = targets.filter((name) => reached(observed, name) && !isHealthy(reached(observed, name)))
  // Between existing members, a failed link stays an error in one case: the run is to start this member, and none of
  // the members that it starts could join the cluster. It would then only wait for its timeout.
  const wouldOnlyWait =
    !changesMembers && toStart.includes(node.name) && toStart.every((name) => cannotJoin(name, observed))
  return cluster.nodes.flatMap((other) => {
    const problems = hostState === undefined ? [] : problemsBetween(cluster, { node, hostState }, other, observed)
    return problems.length > 0 && isExistingMember(node) && isExistingMember(other) && !wouldOnlyWait
      ? asWarnings(problems)
      : problems
  })
}

/** Explains why a member cannot use a peer port. */
export function failedLinkProblem(cluster: Cluster, { from, to, cause }: FailedLink, observed: ObservedState): Problem {
  const target = cluster.nodes.find(({ name }) => name === to)
  const { address, port } = target?.peer ?? {}
  const tried = `connect to ${target === undefined ? to : socketAddressText(target.peer)} from ${from}`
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
  const hostState = reached(observed, to)
  return errorOn(from, {
    code: 'peer-port-blocked',
    message: `${from} cannot connect to the peer port of ${to}: ${
      cause === 'blocked' ? 'no answer, so it is probably blocked' : 'a firewall rejects it'
    }`,
    tried,
    answered: answerTexts[cause],
    next: target === undefined || hostState === undefined ? [] : firewallAdvice(from, target, hostState),
  })
}

const answerTexts = {
  blocked: 'nothing within 2 s (a free port would refuse at once)',
  rejected: 'No route to host (a free port would refuse)',
  refused: 'Connection refused, although the member listens',
}

function problemsBetween(
  cluster: Cluster,
  { node, hostState }: { node: Node; hostState: ReachedHost },
  other: Node,
  observed: ObservedState,
): Problem[] {
  const misresolved = peerNameProblems(cluster, { from: node.name, to: other.name }, observed)
  // The result of this host's attempt to connect to the other's peer port: `open`, or why it has failed.
  const cause = hostState.peers.get(other.name)
  // Other checks report peers that are unreachable, or lack their own address.
  if (cause === undefined || !hasItsAddress(other, observed)) return misresolved
  // The other node's peer address is a loopback address, so this host would connect to itself.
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

/** Whether the host has a bootstrapped member with its data, which etcd lists at the inventory's address. */
function hasMemberAtAddress(cluster: Cluster, node: Node, observed: ObservedState): boolean {
  const hostState = reached(observed, node.name)
  if (hostState?.formed === undefined || !hasCompleteData(clusterOn(cluster, node), hostState)) return false
  return listedUrls(cluster, node, observed).length > 0
}

/** Whether a member cannot reach the leader. If there is no leader: whether it reaches no peer at all. */
function cannotJoin(name: NodeName, observed: ObservedState): boolean {
  const leaders = reachedHosts(observed).filter(([, hostState]) => isHealthy(hostState) && isLeader(hostState))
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
function firewallAdvice(from: NodeName, target: Node, hostState: ReachedHost): string[] {
  const opening = openingCommand(target, hostState)
  const port = `open TCP port ${target.peer.port} on ${target.name} for all members`
  if (opening !== undefined)
    return [`${port}; ${opening.firewall} is active there: ${opening.command}`, 'then run the same command again']
  if (hostState.firewall?.kind === 'none')
    return [
      `${port}: no firewall is active on ${target.name} itself, so check the outgoing rules on ${from}, and the network between the hosts (security group, router)`,
    ]
  return [`${port} (firewall, security group)`]
}
