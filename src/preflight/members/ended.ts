import { DeployError, type ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterTokenIn } from '#observe/cluster-token.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import type { ClusterRecords } from '#pki/cluster-records.ts'
import { isSamePlace, type EndedMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { disableOwn } from './pending-cleanup.ts'

/**
 * A member of an ended cluster may still run. `status` recognises this warning by its class and replaces it with the
 * state that it has observed.
 */
export class EndedMemberWarning extends DeployError {
  readonly member: EndedMember

  constructor(member: EndedMember, facts: ErrorFacts) {
    super(facts)
    this.member = member
  }
}

export function endedProblems(cluster: Cluster, store: PkiStore | undefined, observed: ObservedState): Problem[] {
  // For reached hosts in the inventory, each command reads for itself what runs there.
  const nodes = cluster.nodes.filter(({ name }) => reached(observed, name) !== undefined)
  // `up` and `recover` look for gone members themselves, and report what they find.
  return endedMembersOf({ nodes }, store)
    .filter(({ gone }) => gone !== true)
    .map((member) => ({
      error: endedWarning(cluster, member, 'may still run'),
      warning: true,
    }))
}

/** Members of ended clusters, except those on hosts of `nodes`. */
export function endedMembersOf({ nodes }: Pick<Cluster, 'nodes'>, store: PkiStore | undefined): EndedMember[] {
  return (store?.records.ended ?? []).filter((member) => !nodes.some((node) => isSamePlace(node, member)))
}

/**
 * Whether this settings file is of the present cluster. Unlike the cluster ID, the token is on a host before its member
 * starts. A token that an ended cluster had too proves nothing.
 */
export function isOfPresentCluster(store: PkiStore | undefined, settings: string): boolean {
  const token = clusterTokenIn(settings)
  if (token === undefined || store?.records.formed?.token !== token) return false
  return store.records.closed.every((ended) => ended.token !== token)
}

type Activity = 'may still run' | 'still runs' | 'still serves clients'

export function endedWarning(cluster: Cluster, member: EndedMember, state: Activity): EndedMemberWarning {
  const { name, peer, closedAt } = member
  const place = name === peer.address ? name : `${name} (${peer.address})`
  if (member.gone === true) return goneWarning(cluster, member, place, state)
  return new EndedMemberWarning(member, {
    code: 'ended-member-runs',
    message: `${place} ${state}: it was a member of the cluster that ended on ${closedAt.slice(0, 10)}, and accepts writes from clients that use its address`,
    next: [
      `on that host, as root: ${disableOwn(cluster)}`,
      `if the host no longer exists: ${suggest`member remove ${peer.address}`}`,
    ],
  })
}

function goneWarning({ nodes }: Cluster, member: EndedMember, place: string, state: Activity): EndedMemberWarning {
  const { name, peer, closedAt } = member
  const isNameReused = nodes.some((node) => node.name === name && !isSamePlace(node, member))
  const remove = suggest`member remove ${isNameReused ? peer.address : name}`
  const old = `the cluster that was replaced on ${closedAt.slice(0, 10)}`
  if (state === 'may still run')
    return new EndedMemberWarning(member, {
      message: `${place} is gone, but may come back with the data of ${old}`,
      next: isNameReused
        ? `as soon as it answers, or if the host no longer exists: ${remove}`
        : [
            `as soon as it answers: ${remove}`,
            `if the host no longer exists: ${suggest`member remove ${peer.address}`}`,
          ],
    })
  const danger =
    state === 'still runs' ? 'with others, it can form that cluster again' : 'it serves clients that use its address'
  return new EndedMemberWarning(member, {
    code: 'gone-host-is-back',
    message: `${place} is back with the data of ${old}: ${danger}`,
    next: `stop it and rename its data: ${remove}`,
  })
}

/** Hosts that cannot join the present cluster yet, because they still have their member of an ended one. */
export function checkEndedMembers(observed: ObservedState, store: PkiStore | undefined): Problem[] {
  return reachedHosts(observed).flatMap(([host, { formed }]) => {
    const ended = store === undefined || formed === undefined ? undefined : endedCluster(store, formed.clusterId)
    if (ended === undefined) return []
    return refusalOn(host, {
      code: 'ended-member-remains',
      message: `this host still has its member of the cluster that ended on ${ended.closedAt.slice(0, 10)}`,
      tried: 'compare the cluster IDs recorded on the host and in pki/',
      next: [
        ended.members?.some(({ name, gone }) => name === host && gone === true) === true
          ? `stop that member and rename its data: ${suggest`member remove ${host}`}`
          : `end that member, with an inventory that has only ${host}: ${suggest`down`}`,
        `then let the host join the present cluster: ${suggest`member add ${host}`}`,
      ],
    })
  })
}

/** The nodes that `recover` has given up, and that are in the inventory again with their old member. */
export function returnedNodes({ nodes }: Cluster, observed: ObservedState, store: PkiStore | undefined): Node[] {
  return nodes.filter((node) => {
    const clusterId = reached(observed, node.name)?.formed?.clusterId
    const ended = store === undefined || clusterId === undefined ? undefined : endedCluster(store, clusterId)
    return ended?.members?.some((member) => member.gone === true && isSamePlace(node, member)) === true
  })
}

/** Returns undefined until another cluster has been formed: until then, `up` may start the ended one again. */
export function endedCluster(
  { records: { formed, closed } }: PkiStore,
  clusterId: string,
): ClusterRecords['closed'][number] | undefined {
  if (formed === undefined || formed.clusterId === clusterId) return undefined
  return closed.find((each) => each.clusterId === clusterId)
}
