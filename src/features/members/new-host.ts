import { usageError } from '#base/errors.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import type { Cluster, Endpoints, Node } from '#inventory/model.ts'
import { endpoints, placeAfter, placeIn, sameEndpoints, wished, type Move } from '#inventory/move.ts'
import { addressProblem, canonicalAddress } from '#inventory/network/address.ts'
import { hasPeerConnection } from '#observe/network/peer-connections.ts'
import type { ObservedState } from '#observe/state.ts'
import { addedMember } from '#preflight/members/partial-join.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import type { Session } from '#session/session.ts'
import type { JoinPlan } from './suspended.ts'

/** Returns the move to the address of `--with`. Without that option, the member keeps its address. */
export function moveOf(node: Node, address: string | undefined): Move[] {
  if (address === undefined) return []
  const problem = addressProblem(address)
  if (problem !== undefined) throw usageError(problem)
  const from = endpoints(node)
  return [{ node: node.name, from, to: wished(from, { node: node.name, address: canonicalAddress(address) }) }]
}

/** Returns the cluster with the new addresses, also for SSH. */
export function withNewAddresses(cluster: Cluster, moves: readonly Move[]): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const move = moves.find((each) => each.node === node.name)
    return move === undefined ? node : { ...node, ...move.to, ssh: placeAfter(node.ssh, move) }
  })
  return { ...cluster, nodes }
}

/** Whether `--with` names another address than this unfinished replacement does. */
export function namesOtherHost(node: Node, address: string | undefined, recorded: OperationRecord): boolean {
  const [asked] = moveOf(node, address)
  return asked !== undefined && !sameEndpoints(asked.to, placeOf(node, recorded))
}

/** A member that has never started has no name, so only its previous address shows that it is the old one. */
export function withOldPlace(join: JoinPlan, [move]: readonly Move[]): JoinPlan {
  if (move === undefined) return join
  const clusterDuring = (cluster: Cluster): Cluster => {
    const during = join.change.clusterDuring?.(cluster) ?? cluster
    const formerly = { ...move.from, named: false }
    return { ...during, nodes: during.nodes.map((node) => (node.name === move.node ? { ...node, formerly } : node)) }
  }
  return { ...join, change: { ...join.change, clusterDuring } }
}

/** `--with` does not change an SSH address that differs from the member's, so that may still lead to the dead host. */
export function checkOwnSshAddress(node: Node, [move]: readonly Move[], observed: ObservedState): Problem[] {
  if (move === undefined || placeAfter(node.ssh, move).host !== node.ssh.host) return []
  if (sameEndpoints(move.from, move.to)) return []
  const also = [`if this is the old host: set ssh.host and ssh.port of ${node.name} in the inventory to the new one`]
  return unreachableProblems(node, observed, { forming: false, also })
}

/** Refuses another address for an unfinished replacement whose new member runs at the first one. */
export function checkSameAddress(
  { cluster }: Session,
  node: Node,
  address: string | undefined,
  { begun, observed }: { begun: OperationRecord; observed: ObservedState },
): Problem[] {
  const runs = hasPeerConnection(observed, addedMember(cluster, begun, observed)?.peerUrls ?? [])
  if (!runs || !namesOtherHost(node, address, begun)) return []
  return refusal({
    message: `${node.name} is already being replaced, and runs at ${placeIn(placeOf(node, begun))}`,
    tried: `replace it at ${address}`,
    next: `finish it first: ${finishCommand(begun)}`,
  })
}

function placeOf(node: Node, recorded: OperationRecord): Endpoints {
  return movesRecorded(recorded).find((move) => move.node === node.name)?.to ?? endpoints(node)
}
