import { layoutOf } from '#deployed/layout.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { RemovedMember } from '#desired/state.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { otherOwnerOf } from '#observe/foreign/ownership.ts'
import { memberList, memberNameOn } from '#observe/members.ts'
import { reached, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { checkRenamableData } from '#preflight/data/renamable.ts'

/** Returns the reasons to leave the host of a removed member as it is, without a cleanup. */
export function removedHostProblems(
  cluster: Cluster,
  name: NodeName,
  hostState: ReachedHost,
  observed: ObservedState,
  removedMemberId: string,
): Problem[] {
  const reused = checkReuse(cluster, name, hostState, observed, removedMemberId)
  return reused.length > 0 ? reused : checkRenamableData(cluster, name, hostState)
}

/** Whether the host was read, and has nothing left of the removed member but its renamed data. */
export function isCleanedUp(all: Cluster, { name, id, node }: RemovedMember, observed: ObservedState): boolean {
  const cluster = clusterOn(all, node ?? name)
  const hostState = reached(observed, name)
  if (hostState === undefined || hostState.process !== undefined || hasMemberData(cluster, hostState)) return false
  if (removedHostProblems(cluster, name, hostState, observed, id).length > 0) return false
  // The last step deletes these files, and only after the timers and secrets, so their absence proves the cleanup.
  const { unit, env, tlsDir, adminDir, stateDir } = layoutOf(cluster)
  return ![unit, env, tlsDir, adminDir, stateDir, sharedStatePath(cluster)].some((path) => hostState.files.has(path))
}

/** Whether the host belongs to another cluster or member now, so that it needs no cleanup. */
export function isReused(all: Cluster, { name, id, node }: RemovedMember, observed: ObservedState): boolean {
  const cluster = clusterOn(all, node ?? name)
  const hostState = reached(observed, name)
  if (hostState === undefined) return false
  // The systemd unit was written for another cluster of etcd-deploy.
  if (otherOwnerOf(cluster, hostState, 'unit') !== undefined) return true
  return (
    checkHostIsOurs(cluster, name, hostState).length === 0 &&
    checkReuse(cluster, name, hostState, observed, id).length > 0
  )
}

/** Refuses to clean up a host that now has another purpose, such as another member of this cluster. */
function checkReuse(
  cluster: Cluster,
  name: NodeName,
  hostState: ReachedHost,
  observed: ObservedState,
  removedMemberId: string,
): Problem[] {
  const otherClusterProblems = checkHostIsOurs(cluster, name, hostState)
  if (otherClusterProblems.length > 0) return otherClusterProblems
  const occupantName = memberNameOn(cluster, hostState) ?? name
  const id = hostState.etcd?.status?.memberId
  // A member that does not answer is identified by the ID in its write-ahead log.
  if ((id ?? hostState.logIds?.memberId) === removedMemberId) return []
  const members = memberList(observed) ?? []
  const runsListedMember = members.some((member) => member.id === id)
  // The old host of a replacement is named by its address. Clean it up unless a later member has that address.
  const isOldHostOfReplacement =
    endpointsOn(cluster, hostState)?.peer.address === name &&
    !members.some(({ peerUrls }) => peerUrls.some((url) => socketAddressIn(url)?.address === name))
  if ((occupantName === name && !runsListedMember) || isOldHostOfReplacement) return []
  return refusalOn(name, {
    message: `the host now has another member of this cluster: ${occupantName}`,
    tried: 'read what its service runs with',
    next: 'no action is needed: etcd-deploy leaves that member as it is',
  })
}
