import { DeployError, type ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { clusterTokenIn } from '#observe/cluster-token.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import type { ClusterRecords } from '#pki/cluster-records.ts'
import { hasSamePeerAddress, type FormerMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { manualCleanupAdvice } from './pending-cleanup.ts'

/**
 * The warning that a member of an earlier cluster, which was shut down or replaced, may still run. It has its own class
 * so that `status` can recognise it, and report what it has seen on that host instead.
 */
export class FormerMemberWarning extends DeployError {
  readonly member: FormerMember

  constructor(member: FormerMember, facts: ErrorFacts) {
    super(facts)
    this.member = member
  }
}

/**
 * Warns about the members that may still have been running when their cluster was shut down or replaced.
 *
 * `pki/` records the present cluster as `records.formed`, the earlier clusters as `records.closed`, and these members
 * of the earlier clusters as `records.ended`.
 */
export function formerMemberWarnings(
  cluster: Cluster,
  store: PkiStore | undefined,
  observed: ObservedState,
): Problem[] {
  // Leave out the reachable hosts of the inventory: each command reads for itself what runs there.
  const reachableNodes = cluster.nodes.filter(({ name }) => reached(observed, name) !== undefined)
  // Leave out members that the user has declared dead (`gone`): `up` and `recover` look for those themselves.
  return formerMembersOutside({ nodes: reachableNodes }, store)
    .filter(({ gone }) => gone !== true)
    .map((member) => ({
      error: formerMemberWarning(cluster, member, 'may still run'),
      warning: true,
    }))
}

/** The recorded members of earlier clusters, except those on hosts of `nodes`. */
export function formerMembersOutside({ nodes }: Pick<Cluster, 'nodes'>, store: PkiStore | undefined): FormerMember[] {
  return (store?.records.ended ?? []).filter((member) => !nodes.some((node) => hasSamePeerAddress(node, member)))
}

/**
 * Whether a member's environment file (`settings`) belongs to the present cluster. Compares the initial cluster token,
 * which unlike the cluster ID is on a host before its member starts. A token that an earlier cluster had too proves
 * nothing.
 */
export function isOfPresentCluster(store: PkiStore | undefined, settings: string): boolean {
  const token = clusterTokenIn(settings)
  if (token === undefined || store?.records.formed?.token !== token) return false
  return store.records.closed.every((earlier) => earlier.token !== token)
}

export type Activity =
  | 'may still run'
  | 'refuses to start'
  | 'still runs'
  | 'still serves clients'
  | 'still has its timers and secrets'

/**
 * Builds the warning about one member of an earlier cluster, with advice on its cleanup. A `guessed` member has an
 * unconfirmed address, to which no command connects, so it must be cleaned up by hand.
 */
export function formerMemberWarning(cluster: Cluster, member: FormerMember, state: Activity): FormerMemberWarning {
  const { name, peer, closedAt } = member
  const label = name === peer.address ? name : `${name} (${peer.address})`
  if (member.gone === true) return goneWarning(cluster, member, label, state)
  const removeCommand = suggest`member remove ${peer.address}`
  const isDown = state === 'still has its timers and secrets' || state === 'refuses to start'
  return new FormerMemberWarning(member, {
    code: 'ended-member-runs',
    message: `${label} ${state}: it was a member of the cluster that ended on ${closedAt.slice(0, 10)}${isDown ? '' : ', and accepts writes from clients that use its address'}`,
    next:
      member.guessed === true
        ? [
            ...manualCleanupAdvice(clusterOn(cluster, member), 'on that host, as root:'),
            `then, or if it is dead: ${removeCommand}`,
          ]
        : [`to clean it up, or to forget it if it is dead: ${removeCommand}`],
  })
}

/** The warning for a member that the user has declared dead, whose host may come back with the old data. */
function goneWarning({ nodes }: Cluster, member: FormerMember, label: string, state: Activity): FormerMemberWarning {
  const { name, peer, closedAt } = member
  // If a present node has the same name, `member remove NAME` would remove that one. Then the advice uses the address.
  const isNameReused = nodes.some((node) => node.name === name && !hasSamePeerAddress(node, member))
  const removeCommand = suggest`member remove ${isNameReused ? peer.address : name}`
  const oldClusterText = `the cluster that was replaced on ${closedAt.slice(0, 10)}`
  if (state === 'may still run')
    return new FormerMemberWarning(member, {
      message: `${label} is gone, but may come back with the data of ${oldClusterText}`,
      next: isNameReused
        ? `as soon as it answers, or if the host no longer exists: ${removeCommand}`
        : [
            `as soon as it answers: ${removeCommand}`,
            `if the host no longer exists: ${suggest`member remove ${peer.address}`}`,
          ],
    })
  if (state === 'refuses to start')
    return new FormerMemberWarning(member, {
      code: 'gone-host-is-back',
      message: `${label} is back with the data of ${oldClusterText}: its member knows that, and refuses to start`,
      next: `remove its keys and timers, and rename its data: ${removeCommand}`,
    })
  const danger =
    state === 'still runs' ? 'with others, it can form that cluster again' : 'it serves clients that use its address'
  return new FormerMemberWarning(member, {
    code: 'gone-host-is-back',
    message: `${label} is back with the data of ${oldClusterText}: ${danger}`,
    next: `stop it and rename its data: ${removeCommand}`,
  })
}

/**
 * Refuses hosts that cannot join the present cluster yet, because they still have their member of an earlier cluster.
 */
export function checkFormerMembers(observed: ObservedState, store: PkiStore | undefined): Problem[] {
  // `formed` is the host's marker of the cluster that was bootstrapped there.
  return reachedHosts(observed).flatMap(([host, { formed }]) => {
    const earlier = store === undefined || formed === undefined ? undefined : formerCluster(store, formed.clusterId)
    if (earlier === undefined) return []
    return refusalOn(host, {
      code: 'ended-member-remains',
      message: `this host still has its member of the cluster that ended on ${earlier.closedAt.slice(0, 10)}`,
      tried: 'compare the cluster IDs recorded on the host and in pki/',
      next: [
        earlier.members?.some(({ name, gone }) => name === host && gone === true) === true
          ? `stop that member and rename its data: ${suggest`member remove ${host}`}`
          : `end that member, with an inventory that has only ${host}: ${suggest`down`}`,
        `then let the host join the present cluster: ${suggest`member add ${host}`}`,
      ],
    })
  })
}

/** The nodes that were declared dead in `recover`, and that are in the inventory again with their old member. */
export function returnedNodes({ nodes }: Cluster, observed: ObservedState, store: PkiStore | undefined): Node[] {
  return nodes.filter((node) => {
    const clusterId = reached(observed, node.name)?.formed?.clusterId
    const earlier = store === undefined || clusterId === undefined ? undefined : formerCluster(store, clusterId)
    return earlier?.members?.some((member) => member.gone === true && hasSamePeerAddress(node, member)) === true
  })
}

/**
 * Returns the record of the earlier cluster with this ID. Returns undefined until another cluster has been
 * bootstrapped, as until then `up` may start the earlier one again.
 */
export function formerCluster(
  { records: { formed, closed } }: PkiStore,
  clusterId: string,
): ClusterRecords['closed'][number] | undefined {
  if (formed === undefined || formed.clusterId === clusterId) return undefined
  return closed.find((each) => each.clusterId === clusterId)
}
