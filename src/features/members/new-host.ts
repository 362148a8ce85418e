import { usageError } from '#base/errors.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import type { Cluster, Endpoints, Node } from '#inventory/model.ts'
import {
  onlyEndpoints,
  sshTargetAfterMove,
  endpointsText,
  sameEndpoints,
  endpointsAfterMove,
  type Move,
} from '#inventory/move.ts'
import { addressProblem, canonicalAddress } from '#inventory/network/address.ts'
import { hasPeerConnection } from '#observe/network/peer-connections.ts'
import type { ObservedState } from '#observe/state.ts'
import { addedMember } from '#preflight/members/partial-join.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import type { Session } from '#session/session.ts'
import type { JoinPlan } from './suspended.ts'

/**
 * A move is a node's change from old to new addresses. Returns the one that `member replace --with ADDRESS` asks for,
 * or an empty list without that option.
 */
export function moveOf(node: Node, address: string | undefined): Move[] {
  if (address === undefined) return []
  const problem = addressProblem(address)
  if (problem !== undefined) throw usageError(problem)
  const from = onlyEndpoints(node)
  return [
    { node: node.name, from, to: endpointsAfterMove(from, { node: node.name, address: canonicalAddress(address) }) },
  ]
}

/** Returns the cluster with the new addresses, also for SSH. */
export function withNewAddresses(cluster: Cluster, moves: readonly Move[]): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const move = moves.find((each) => each.node === node.name)
    return move === undefined ? node : { ...node, ...move.to, ssh: sshTargetAfterMove(node.ssh, move) }
  })
  return { ...cluster, nodes }
}

/** Whether `--with` names another address than this unfinished replacement does. */
export function namesOtherHost(node: Node, address: string | undefined, recorded: OperationRecord): boolean {
  const [asked] = moveOf(node, address)
  return asked !== undefined && !sameEndpoints(asked.to, replacementEndpoints(node, recorded))
}

/**
 * Adds the member's previous address to the join plan. A member that never started has no name in etcd, so only that
 * address identifies it.
 */
export function withOldAddress(join: JoinPlan, [move]: readonly Move[]): JoinPlan {
  if (move === undefined) return join
  const clusterDuring = (cluster: Cluster): Cluster => {
    const during = join.change.clusterDuring?.(cluster) ?? cluster
    // `named: false` keeps the old address out of the new member's certificates.
    const formerly = { ...move.from, named: false }
    return { ...during, nodes: during.nodes.map((node) => (node.name === move.node ? { ...node, formerly } : node)) }
  }
  return { ...join, change: { ...join.change, clusterDuring } }
}

/**
 * Explains an unreachable host if the node has a separate SSH address. `--with` does not change that address, so it may
 * still lead to the dead host.
 */
export function checkOwnSshAddress(node: Node, [move]: readonly Move[], observed: ObservedState): Problem[] {
  if (move === undefined || sshTargetAfterMove(node.ssh, move).host !== node.ssh.host) return []
  if (sameEndpoints(move.from, move.to)) return []
  const furtherAdvice = [
    `if this is the old host: set ssh.host and ssh.port of ${node.name} in the inventory to the new one`,
  ]
  // `forming` would be true during a bootstrap, which needs every host.
  return unreachableProblems(node, observed, { forming: false, also: furtherAdvice })
}

/** Refuses another `--with` address if the new member of an unfinished replacement (`begun`) is running already. */
export function checkSameAddress(
  { cluster }: Session,
  node: Node,
  address: string | undefined,
  { begun, observed }: { begun: OperationRecord; observed: ObservedState },
): Problem[] {
  const newMemberRuns = hasPeerConnection(observed, addedMember(cluster, begun, observed)?.peerUrls ?? [])
  if (!newMemberRuns || !namesOtherHost(node, address, begun)) return []
  return refusal({
    message: `${node.name} is already being replaced, and runs at ${endpointsText(replacementEndpoints(node, begun))}`,
    tried: `replace it at ${address}`,
    next: `finish it first: ${finishCommand(begun)}`,
  })
}

function replacementEndpoints(node: Node, recorded: OperationRecord): Endpoints {
  return movesRecorded(recorded).find((move) => move.node === node.name)?.to ?? onlyEndpoints(node)
}
