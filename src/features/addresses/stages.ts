import type { DesiredState } from '#desired/state.ts'
import { nextWave } from '#engine/plan.ts'
import type { Stage, Step } from '#engine/playbook.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import type { Move } from '#inventory/move.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { isHealthy, memberOfNode } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'

/** `change-ip` takes the cluster through several stages. These are their goals, in order. */
const targets = [
  // Certificates contain the old and the new addresses.
  'certificates name both',
  // With quorum: the members have restarted at their new addresses, and etcd's member list has these.
  'at the new address',
  // Without quorum, three stages do that. First the members reach each other through redirects from the old addresses,
  'find each other',
  // then the member list gets the new addresses,
  'known at the new address',
  // and then the redirects are removed.
  'no translation',
  // Certificates and settings contain only the new addresses.
  'nothing names the old',
] as const

/** The goal of one stage while members change their addresses. */
export type AddressTarget = (typeof targets)[number]

/**
 * Describes the cluster in each stage of a change of addresses. The members in `keepingOld` serve clients at their old
 * endpoints too.
 */
export function changingAddresses(moves: readonly Move[], keepingOld: readonly NodeName[] = []) {
  return {
    clusterDuring: (cluster) => clusterWithMoves(cluster, moves),
    clusterAt: (cluster, target) =>
      clusterWithMoves(cluster, moves, isAddressTarget(target) ? target : undefined, keepingOld),
    restartsTogether: (target) => target === 'find each other',
  } satisfies ClusterChange
}

function isAddressTarget(target: string | undefined): target is AddressTarget {
  return (targets as readonly (string | undefined)[]).includes(target)
}

/**
 * Returns the cluster with the new addresses. A node that moves keeps its old ones in `formerly`, where `named` puts
 * them into its certificates (until the last stage), and `served` keeps its old client endpoint open.
 */
export function clusterWithMoves(
  cluster: Cluster,
  moves: readonly Move[],
  target: AddressTarget = 'certificates name both',
  keepingOld: readonly NodeName[] = [],
): Cluster {
  const named = target !== 'nothing names the old'
  const nodes = cluster.nodes.map((node) => {
    const move = moves.find((each) => each.node === node.name)
    const served = keepingOld.includes(node.name) && { served: true as const }
    return move === undefined ? node : { ...node, ...move.to, formerly: { ...move.from, named, ...served } }
  })
  return { ...cluster, nodes }
}

/** A stage as the playbook of `change-ip` declares it. Its steps compute the changes that lead to its target. */
export interface AddressStage {
  name: string
  target: AddressTarget
  steps: readonly Step<DesiredState, ObservedState>[]
  /** What the user must do before the next stage. */
  pause?: string
}

/**
 * Gives each stage the test of whether its goal is reached, so that a resumed run knows where to continue. The last
 * stage never counts as reached, so it always runs.
 */
export function addressStages(stages: readonly AddressStage[]): Stage<DesiredState, ObservedState, AddressTarget>[] {
  return stages.map((stage) => ({
    ...stage,
    reached: (desired, observed) => isReachedByTarget[stage.target](desired, observed, stage.steps),
    ...(waitsForMembers.includes(stage.target) ? { waitUntilReached: true as const } : {}),
  }))
}

/** The run waits until these stages are reached, because later stages make the old addresses unusable. */
const waitsForMembers: readonly AddressTarget[] = ['at the new address', 'known at the new address']

const isReachedByTarget: Record<
  AddressTarget,
  (desired: DesiredState, observed: ObservedState, steps: AddressStage['steps']) => boolean
> = {
  // Reached when the steps have no change left to make.
  'certificates name both': (desired, observed, steps) => nextWave(steps, desired, observed).length === 0,
  'at the new address': (desired, observed) =>
    movingNodes(desired).every(
      (node) => servesAtNew(desired, observed, node) && isListedAtNewPeerUrl(desired, observed, node),
    ),
  'find each other': (desired, observed) =>
    desired.cluster.nodes.every(({ name }) => isHealthy(reached(observed, name))) &&
    movingNodes(desired).every((node) => servesAtNew(desired, observed, node)),
  'known at the new address': (desired, observed) =>
    movingNodes(desired).every((node) => isListedAtNewPeerUrl(desired, observed, node)),
  'no translation': (desired, observed) =>
    movingNodes(desired).every((node) => isListedAtNewPeerUrl(desired, observed, node)) &&
    // `chains` lists the tools, such as iptables, in which the host still has redirects.
    reachedHosts(observed).every(([, hostState]) => hostState.recovery?.chains.length === 0),
  'nothing names the old': () => false,
}

function movingNodes({ cluster }: DesiredState): Node[] {
  return cluster.nodes.filter(({ formerly }) => formerly !== undefined)
}

function servesAtNew(desired: DesiredState, observed: ObservedState, { name }: Node): boolean {
  const hostState = reached(observed, name)
  return isHealthy(hostState) && listensAtNewUrls(desired, hostState?.process?.environment, name)
}

/**
 * Whether a member listens at its new URLs. Its settings file does not show that, as it may have changed since the
 * start.
 */
export function listensAtNewUrls(
  { members }: DesiredState,
  processEnvironment: Readonly<Record<string, string>> | undefined,
  name: string,
): boolean {
  const desired = members.get(name)?.environment
  return urlVariables.every(
    (variable) => processEnvironment?.[variable] !== undefined && processEnvironment[variable] === desired?.[variable],
  )
}

const urlVariables = ['ETCD_LISTEN_PEER_URLS', 'ETCD_LISTEN_CLIENT_URLS', 'ETCD_ADVERTISE_CLIENT_URLS']

/** Whether etcd's member list has the new peer URL of this node, and no other. */
export function isListedAtNewPeerUrl({ cluster }: DesiredState, observed: ObservedState, node: Node): boolean {
  const member = memberOfNode(cluster, node.name, observed)
  return member?.peerUrls.length === 1 && member.peerUrls[0] === peerUrl(cluster, node)
}
