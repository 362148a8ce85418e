import { DeployError, HostSilent } from '#base/errors.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { copiedFrom, hasRemovedData } from './data/copied-data.ts'
import { lacksData } from './data/member-data.ts'
import { isHealthy, mayBeMember, memberList, memberOfNode, voterName } from './members.ts'
import { hasPeerConnection } from './network/peer-connections.ts'
import { reached, reachedHosts, type ObservedState } from './state.ts'

export interface MemberState {
  kind:
    | 'healthy'
    /** The member has its data, but does not serve. */
    | 'down'
    /** The host answers, but lacks the data that this member needs to start. */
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
  /**
   * No reached member serves. An `id` does not prove the opposite: before 3.5, etcd lists its members even without
   * quorum.
   */
  isClusterDown?: boolean
}

/** `name` is that of a node, or of a member that only etcd lists. */
export function stateOfMember(cluster: Cluster, name: NodeName, observed: ObservedState): MemberState {
  if (!mayBeMember(cluster, { name }, observed)) {
    const unlisted = memberList(observed)?.find((member) => voterName(cluster, observed, member) === name)
    return unlisted === undefined ? { kind: 'absent' } : { kind: 'unreachable', id: unlisted.id }
  }
  const { id, isLearner } = memberOfNode(cluster, name, observed) ?? {}
  const isClusterDown = !reachedHosts(observed).some(([, hostState]) => isHealthy(hostState))
  return { kind: kindOf(cluster, name, observed), id, isLearner, isClusterDown }
}

function kindOf(cluster: Cluster, name: NodeName, observed: ObservedState): MemberState['kind'] {
  const host = reached(observed, name)
  const entry = memberOfNode(cluster, name, observed)
  if (host === undefined) return mayBeLost(cluster, name, observed) ? 'lost' : 'unreachable'
  if (
    // Data of a split-off cluster (`apart`), of a removed member or of another member is as useless as none.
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
  const hostState = observed.hosts.get(name)
  if (hostState?.kind !== 'unreachable') return false
  // If SSH goes through a port that is forwarded from the controller, a dead host appears as a refused connection. If
  // no host is reached at all, the forwarder is down instead.
  const isForwarded = cluster.nodes.some((node) => node.name === name && isLoopbackHost(node.ssh.host))
  const isRefused = hostState.error instanceof DeployError && hostState.error.code === 'ssh-refused'
  const isSilent =
    hostState.error instanceof HostSilent || (isForwarded && isRefused && reachedHosts(observed).length > 0)
  return isSilent && !hasPeerConnection(observed, memberOfNode(cluster, name, observed)?.peerUrls ?? [])
}
