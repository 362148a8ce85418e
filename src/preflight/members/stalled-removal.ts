import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { stateOfMember } from '#observe/member-state.ts'
import { isHealthy, isRemoved, waitsForPeers } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { recoverLine } from '../lost-host.ts'
import { typedOperation } from '../typed-operation.ts'

// A removal deletes the node from the inventory before etcd removes the member. If the quorum is lost in between, the
// removal cannot continue, and neither `start` nor `recover` knows the member that they need. `--abort` brings it back.

/** A `member remove` that cannot continue, with the error that explains the way out. */
export interface Stall {
  /** The leaving member. */
  name: NodeName
  /** What the cluster needs: the vote of that member, its data, or a snapshot because that data is gone too. */
  needs: 'vote' | 'data' | 'snapshot'
  error: DeployError
}

/** Like `findStall`, but only if the node has left the inventory. Otherwise the usual advice for repairs covers it. */
export function stalledRemoval(
  inventory: Cluster,
  record: OperationRecord | undefined,
  observed: ObservedState,
): Stall | undefined {
  const stall = record && findStall(inventory, record, observed)
  return inventory.nodes.some(({ name }) => name === stall?.name) ? undefined : stall
}

/**
 * Returns the voters during a stalled removal. etcd lists no members without quorum, but the others wait for the
 * leaving member, so it still counts as a voter.
 */
export function votersDuring({ nodes }: Cluster, stall: Stall | undefined): NodeName[] | undefined {
  return stall?.needs === 'vote' ? [...nodes.map(({ name }) => name), stall.name] : undefined
}

/** Finds out whether this operation is a removal that the other members cannot finish by themselves. */
export function findStall(cluster: Cluster, record: OperationRecord, observed: ObservedState): Stall | undefined {
  const operation = typedOperation(record)
  if (operation.name !== 'member remove' || reachedHosts(observed).some(([, hostState]) => isHealthy(hostState)))
    return undefined
  const { node: name, oldId = '' } = operation
  // The record keeps the leaving node as the inventory had it. That is absent if the inventory never had the node, and
  // in the hosts' copies of the record.
  const node = record.args['host'] as Node | undefined
  // There is no stall if etcd no longer has the member, or if the inventory never had its node. The latter is unknown
  // for a record that only the hosts have (`claimed`).
  if (oldId === '' || isRemoved(oldId, observed) || (node === undefined && record.claimed !== true)) return undefined
  const rest = withoutNode(cluster, name)
  const others = rest.nodes.map((each) => each.name)
  const stall = (needs: Stall['needs'], message: string, next: string[]): Stall => {
    const tried = 'ask each member for its leader, and look for its data'
    return { name, needs, error: refusedError({ code: 'removal-stalled', host: name, message, tried, next }) }
  }
  const cancel = [
    `cancel the removal, which returns ${name} to the inventory: ${suggest`member remove ${name} --abort`}`,
    `then ${suggest`status`} shows the way to a quorum`,
  ]
  const waiting = others.filter((other) => waitsForPeers(reached(observed, other))).length
  // The waiting members would be a quorum after the removal, but not before it. As they have no leader, the removal has
  // not happened.
  if (waiting >= quorumOf(others.length) && waiting < quorumOf(others.length + 1))
    return stall(
      'vote',
      `the cluster has lost its quorum before ${name} was removed, and the others wait for it`,
      cancel,
    )
  // The remaining case is that the leaving member may have the only data.
  if (!others.every((other) => ['lost', 'without data'].includes(stateOfMember(cluster, other, observed).kind)))
    return undefined
  const lost = 'the other members do not answer or have no data'
  const leavingHost = reached(observed, name)
  if (observed.hosts.get(name)?.kind === 'unreachable') return undefined
  // Most commands do not read a host that the inventory lacks.
  if (leavingHost === undefined || hasCompleteData(clusterOn(cluster, node ?? name), leavingHost))
    return stall('data', `${lost}, but ${name} may have a copy, as its removal is unfinished`, [
      'if they can be repaired, do that, and finish the removal. Otherwise:',
      ...cancel,
    ])
  return stall('snapshot', `${lost}, and ${name} has none either`, [
    'if they can be repaired, do that, and finish the removal',
    `otherwise enter new hosts for the lost ones in the inventory, and restore the snapshot that the removal has saved: ${recoverLine('SNAPSHOT')}`,
  ])
}
