import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Restoration } from './recorded.ts'

/**
 * What has become of a survivor's data since the record was written. `given up`: the restore has renamed it. `lost`: it
 * has vanished in another way. `unknown`: the host does not answer, which says nothing about its data.
 */
export type OldData = 'in place' | 'given up' | 'lost' | 'unknown'

/** What `pki/` and the hosts show of an interrupted restore. */
export interface RestoreEvidence {
  /** For each survivor in the record. */
  oldData: ReadonlyMap<NodeName, OldData>
  /** `pki/` no longer has the old cluster as the existing one. */
  hasOldClusterEnded: boolean
  /** `pki/` or a host names another cluster than the old one. */
  hasNewCluster: boolean
  /** The data to restore lies on a host that does not answer. */
  isSourceUnreachable: boolean
}

export interface RestoreState {
  /**
   * `recorded`: the old cluster can run again, and may have taken writes since. `given up`: too much of its data is
   * renamed for that. `ended`: `pki/` has recorded its end. `begun`: the new cluster exists, and may have taken writes.
   */
  stage: 'recorded' | 'given up' | 'ended' | 'begun'
  /** `unknown`: no host that answers has the old data, so `--abort` cannot tell whether a cluster would be left. */
  abort: 'works' | 'too late' | 'unknown'
  /** A run that chooses the data again also shows the loss again, and asks. */
  rerun: 'chooses again' | 'keeps the data'
}

/** Decides how far an interrupted restore has come. The record has only decisions, and no progress. */
export function restoreState(
  { survivors, gone, onHost }: Pick<Restoration, 'survivors' | 'gone' | 'onHost'>,
  { oldData, hasOldClusterEnded, hasNewCluster, isSourceUnreachable }: RestoreEvidence,
): RestoreState {
  if (hasNewCluster) return { stage: 'begun', abort: 'too late', rerun: 'keeps the data' }
  // No member has served the data yet, so other data can replace it if its host has died.
  const rerun = isSourceUnreachable ? 'chooses again' : 'keeps the data'
  if (hasOldClusterEnded) return { stage: 'ended', abort: 'too late', rerun }

  const count = (state: OldData): number => survivors.filter((name) => oldData.get(name) === state).length
  // Only a member's database has an inode in the record. A new choice would not find it under its new name.
  const isSourceRenamed = onHost?.inode !== undefined && oldData.get(onHost.host) === 'given up'
  const mayBeInPlace = count('in place') + count('unknown')
  const mayHaveQuorum = mayBeInPlace >= quorumOf(survivors.length + gone.length)
  const isGivenUp = count('given up') > 0 && (isSourceRenamed || !mayHaveQuorum)
  if (isGivenUp || mayBeInPlace === 0) return { stage: 'given up', abort: 'too late', rerun }
  return { stage: 'recorded', abort: count('in place') > 0 ? 'works' : 'unknown', rerun: 'chooses again' }
}

/** `recordedId` is the ID of the cluster that `pki/` has as the existing one. */
export function restoreEvidence(
  cluster: Cluster,
  { survivors, clusterId, onHost }: Pick<Restoration, 'survivors' | 'clusterId' | 'onHost'>,
  observed: ObservedState,
  recordedId: string | undefined,
): RestoreEvidence {
  const knownIds = [recordedId, ...reachedHosts(observed).map(([, { formed }]) => formed?.clusterId)]
  return {
    oldData: new Map(survivors.map((name) => [name, oldDataOn(cluster, name, observed, clusterId)])),
    hasOldClusterEnded: clusterId === undefined || recordedId !== clusterId,
    hasNewCluster: knownIds.some((id) => id !== undefined && id !== clusterId),
    isSourceUnreachable: onHost !== undefined && reached(observed, onHost.host) === undefined,
  }
}

function oldDataOn(cluster: Cluster, host: NodeName, observed: ObservedState, clusterId: string | undefined): OldData {
  const hostState = reached(observed, host)
  if (hostState === undefined) return 'unknown'
  if (!survivorsOf(cluster, observed).includes(host))
    return archivedDataOf(clusterOn(cluster, host), hostState).length > 0 ? 'given up' : 'lost'
  // Take the ID from the host's bootstrap marker, or else from the write-ahead log. The marker is removed before the
  // host gets the data of the new cluster, and data that was restored by hand has another ID.
  return (hostState.formed ?? hostState.logIds)?.clusterId === clusterId ? 'in place' : 'given up'
}
