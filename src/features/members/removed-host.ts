import { refusalOn, type Problem } from '#engine/problem.ts'
import { placeIn } from '#etcd/reported-url.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { memberList, memberNameOn } from '#observe/members.ts'
import type { ReachedHost, ObservedState } from '#observe/state.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { checkRenamableData } from './read-only-data.ts'

/** Returns the reasons to leave the host of a removed member as it is. */
export function removedHostProblems(
  cluster: Cluster,
  name: NodeName,
  on: ReachedHost,
  observed: ObservedState,
  own: string,
): Problem[] {
  const reused = checkReuse(cluster, name, on, observed, own)
  return reused.length > 0 ? reused : checkRenamableData(cluster, name, on)
}

/** Refuses to clean up a host that now has another purpose, such as another member of this cluster. */
function checkReuse(
  cluster: Cluster,
  name: NodeName,
  on: ReachedHost,
  observed: ObservedState,
  own: string,
): Problem[] {
  const traces = checkHostIsOurs(cluster, name, on)
  if (traces.length > 0) return traces
  const found = memberNameOn(cluster, on) ?? name
  const id = on.etcd?.status?.memberId
  if ((id ?? on.logIds?.memberId) === own) return []
  const members = memberList(observed) ?? []
  const isOther = members.some((member) => member.id === id)
  // The host that a replacement has left goes by its address, which a later member may have.
  const isLeft =
    endpointsOn(cluster, on)?.peer.address === name &&
    !members.some(({ peerUrls }) => peerUrls.some((url) => placeIn(url)?.address === name))
  if ((found === name && !isOther) || isLeft) return []
  return refusalOn(name, {
    message: `the host now has another member of this cluster: ${found}`,
    tried: 'read what its service runs with',
    next: 'no action is needed: etcd-deploy leaves that member as it is',
  })
}
