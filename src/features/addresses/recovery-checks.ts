import { suggest } from '#base/suggest.ts'
import { refusalOn, refusal, warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import type { Move } from '#inventory/move.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { observeHosts } from '#observe/hosts.ts'
import { absentAddresses } from '#observe/network/missing-addresses.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { BeforeRun } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { hasRoom } from './back-up-data.ts'
import { runEarlyChecks } from './preflight.ts'
import { recoveryProbe } from './probe.ts'
import { redirectProblems } from './redirect-addresses.ts'
import { crossesFamilies, translationsFor } from './redirect-rules.ts'
import { clusterWithMoves } from './stages.ts'

/**
 * If members have lost their addresses, and the cluster its quorum, `change-ip` recovers it: all members start together
 * at new addresses, and the hosts redirect the old addresses to these until etcd's member list is updated. This finds
 * every reason why that cannot work, or is not needed. `cluster` has the new addresses, and each node that moves has
 * its old ones in `formerly`.
 */
export function recoveryProblems(cluster: Cluster, moves: readonly Move[], observed: ObservedState): Problem[] {
  const unreachableNodes = cluster.nodes.filter(({ name }) => reached(observed, name) === undefined)
  if (unreachableNodes.length > 0) return unreachableNodes.flatMap((node) => unreachableHostProblems(node, observed))
  if (moves.every(({ node, from }) => hasAddress(observed, node, from.peer.listen)))
    return refusal({
      message:
        'the cluster has no quorum, but not because of addresses: the host of every member to move still has the old one',
      tried: 'look for the old addresses on the hosts',
      next: [
        `if members are only stopped: ${suggest`start`}; otherwise, to see what is wrong: ${suggest`status`}`,
        'change the addresses once the cluster has quorum',
      ],
    })
  const unmapped = cluster.nodes.filter(
    ({ name, peer, formerly }) => formerly === undefined && !hasAddress(observed, name, peer.listen),
  )
  return [
    ...unmapped.flatMap(({ name, peer }) =>
      refusalOn(name, {
        message: `its address ${peer.address} is gone too, but --map has no new address for it`,
        tried: 'look for the addresses of all members on their hosts',
        next: `add ${peer.address}=ITS_NEW_ADDRESS to --map`,
      }),
    ),
    ...checkAddressFamilies(cluster),
    ...redirectProblems(cluster, observed),
  ]
}

function unreachableHostProblems(node: Node, observed: ObservedState): Problem[] {
  // Get the usual explanation of the failed connection. `forming` means that all hosts are needed, as in a bootstrap.
  const [problem] = unreachableProblems(node, observed, { forming: true })
  const { message = '', tried = 'connect to all hosts', answered } = problem?.error ?? {}
  const hasNewAddress = node.formerly !== undefined
  return refusalOn(node.name, {
    message: 'this host cannot be reached, but without quorum all members must get their new addresses together',
    tried,
    answered: [message, ...(answered === undefined ? [] : [answered])].join('\n'),
    next: [
      hasNewAddress
        ? `check that ${node.peer.address} is its new address`
        : `if its address is gone too: add ${node.peer.address}=ITS_NEW_ADDRESS to --map`,
      'make it reachable, if necessary at another ssh.host in the inventory, then run the same command again',
      `if it is lost permanently: delete it from nodes in the inventory, run the command for the others, then ${suggest`member remove ${node.name}`}`,
    ],
  })
}

function checkAddressFamilies(cluster: Cluster): Problem[] {
  const mixedRedirect = cluster.nodes.flatMap(({ name }) => translationsFor(cluster, name)).find(crossesFamilies)
  if (mixedRedirect === undefined) return []
  return refusal({
    message: `${mixedRedirect.from.address} cannot be redirected to ${mixedRedirect.to.address}: one is IPv4, the other IPv6`,
    tried: 'compare the old addresses with the new ones',
    next: [
      'give every host a temporary address of the old kind, and change the members to these first',
      'once the cluster has quorum, change each member to its final address',
    ],
  })
}

function hasAddress(observed: ObservedState, host: string, listen: string): boolean {
  const hostState = reached(observed, host)
  return hostState === undefined || absentAddresses([listen], hostState).length === 0
}

/**
 * Reads the hosts, and returns `recoveryProblems`. If there are none, runs the general checks, and warns of hosts that
 * have no room for a copy of their data.
 */
export async function checkAddressRecovery(
  session: Session,
  moves: readonly Move[],
  beforeRun: BeforeRun,
): Promise<Problem[]> {
  const cluster = clusterWithMoves(session.cluster, moves)
  const observed = await observeHosts({ ...session, cluster }, [recoveryProbe])
  const refused = recoveryProblems(cluster, moves, observed)
  if (refused.length > 0) return refused
  await runEarlyChecks(session, moves, beforeRun, observed)
  return reachedHosts(observed)
    .filter(([host, hostState]) => !hasRoom(clusterOn(cluster, host), hostState))
    .map(([host, hostState]) => {
      const neededMiB = Math.ceil((hostState.recovery?.dataKiB ?? 0) / 1024)
      return warningOn(host, {
        message: `no disk space for a copy of its data (${neededMiB} MiB): the member moves without one`,
      })
    })
}

/** Asks before all members are stopped. Returns the name for the copies of their data. */
export async function confirmAddressRecovery({ ask }: Session, moves: readonly Move[]): Promise<string> {
  const names = moves.map(({ node, from }) => `${node} (${from.peer.address})`).join(', ')
  const question = [
    `The cluster has no quorum, because members lost their old addresses: ${names}.`,
    'etcd-deploy will stop all members, copy their data, and start them with the new addresses. It deletes no data. Continue?',
  ].join(' ')
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  return `member.before-change-ip-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '')}`
}
