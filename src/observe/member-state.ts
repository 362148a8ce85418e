import { DeployError, HostSilent } from '#base/errors.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { copiedFrom, hasRemovedData } from './data/copied-data.ts'
import { lacksData } from './data/member-data.ts'
import { isHealthy, mayBeMember, memberList, memberOfNode, nameOf } from './members.ts'
import { hasPeerConnection } from './network/peer-connections.ts'
import { reached, reachedHosts, type ObservedState } from './state.ts'

export interface MemberState {
  kind:
    | 'healthy'
    /** It has its data, but does not serve. */
    | 'down'
    /** Its host answers, but has no data of its own to start it with. */
    | 'without data'
    /** It is a learner, or has never started. */
    | 'joining'
    /** etcd's member list lacks it. */
    | 'absent'
    /** Neither its host nor the member answers. */
    | 'lost'
    /** Its host cannot be read, but the member may well serve. */
    | 'unreachable'
  /** Undefined if etcd does not list it, or returns no list. */
  id?: string | undefined
  isLearner?: boolean | undefined
  /** No reached member serves. A missing `id` cannot tell that: before 3.5, etcd lists its members without a quorum, too. */
  isClusterDown?: boolean
}

/** `name` is that of a node, or of a member that only etcd lists. */
export function stateOfMember(cluster: Cluster, name: NodeName, observed: ObservedState): MemberState {
  if (!mayBeMember(cluster, { name }, observed)) {
    const unlisted = memberList(observed)?.find((member) => nameOf(cluster, observed, member) === name)
    return unlisted === undefined ? { kind: 'absent' } : { kind: 'unreachable', id: unlisted.id }
  }
  const { id, isLearner } = memberOfNode(cluster, name, observed) ?? {}
  const isClusterDown = !reachedHosts(observed).some(([, on]) => isHealthy(on))
  return { kind: kindOf(cluster, name, observed), id, isLearner, isClusterDown }
}

function kindOf(cluster: Cluster, name: NodeName, observed: ObservedState): MemberState['kind'] {
  const [host, entry] = [reached(observed, name), memberOfNode(cluster, name, observed)]
  if (host === undefined) return mayBeLost(cluster, name, observed) ? 'lost' : 'unreachable'
  if (
    host.apart !== undefined ||
    hasRemovedData(cluster, name, observed) ||
    copiedFrom(cluster, name, observed) !== undefined
  )
    return 'without data'
  // A new member has no name, and needs no data, until its first start.
  if (entry?.name === '') return 'joining'
  if (!isHealthy(host) && lacksData(clusterOn(cluster, name), host)) return 'without data'
  if (entry?.isLearner === true) return 'joining'
  return isHealthy(host) ? 'healthy' : 'down'
}

/** Whether etcd lists this member, which has run before and must not start without its data. */
export function hasLostData(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  const { kind, id } = stateOfMember(cluster, name, observed)
  return kind === 'without data' && id !== undefined
}

/**
 * Whether a host may be lost: nothing answers at its SSH address, and no other member is connected to its member. A
 * host that only refuses the login still has its member and data, so advice to remove them would do harm.
 */
export function mayBeLost(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  const found = observed.hosts.get(name)
  if (found?.kind !== 'unreachable') return false
  // At a forwarded port, it is the controller that refuses. If all ports do, the forwarder is down.
  const isForwarded = cluster.nodes.some((node) => node.name === name && isLoopbackHost(node.ssh.host))
  const isRefused = found.error instanceof DeployError && found.error.code === 'ssh-refused'
  const isSilent = found.error instanceof HostSilent || (isForwarded && isRefused && reachedHosts(observed).length > 0)
  return isSilent && !hasPeerConnection(observed, memberOfNode(cluster, name, observed)?.peerUrls ?? [])
}
