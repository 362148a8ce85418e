import { walDirOf } from '#deployed/layout.ts'
import type { HostCluster, Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { isHealthy } from '../members.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '../state.ts'

/** The one rule for whether a host has lost the data of its member. */
export function lacksData(cluster: HostCluster, host: ReachedHost): boolean {
  return !belongsToOtherTool(host) && !hasCompleteData(cluster, host) && !runsOnDeletedData(cluster, host)
}

/**
 * Whether the member runs as another tool has set it up (`found`), or was just given back to that tool (`isReturned`).
 * Its data is then where that tool put it, not at our paths. In a container, even the path differs.
 */
function belongsToOtherTool(host: ReachedHost): boolean {
  return host.found !== undefined || host.isReturned === true
}

/**
 * Whether the host has all data that etcd needs to start: database and log, also if the WAL has its own disk. Without
 * log files, etcd would start as an empty member.
 */
export function hasCompleteData(cluster: HostCluster, host: ReachedHost): boolean {
  const { data, wal } = cluster.paths
  const hasWal = wal === undefined ? host.files.has(`${data}/member/wal`) : host.walEntries.includes('member')
  return host.files.has(`${data}/member/snap`) && hasWal && host.hasNoLog !== true
}

/** Whether the host has any data of a member, even incomplete. `walEntries` lists a separate WAL directory. */
export function hasMemberData(cluster: HostCluster, host: ReachedHost): boolean {
  return host.files.has(`${cluster.paths.data}/member`) || host.walEntries.includes('member')
}

/**
 * Whether the member serves from files that were deleted, for example by a purge of the distribution's etcd package.
 * The kernel keeps them until the process ends, so a stop or restart loses the data.
 */
export function runsOnDeletedData(cluster: HostCluster, hostState: ReachedHost): boolean {
  if (hostState.process === undefined) return false
  if (hostState.process.dataIsDeleted === true) return true
  // A healthy member that was started with our directories must have had its files there, so missing ones were deleted.
  return runsWithOurPaths(cluster, hostState) && isHealthy(hostState) && !hasCompleteData(cluster, hostState)
}

/** Whether other files are at the paths of those that the member has open, for example a copy that was mounted there. */
export function runsOnReplacedData(cluster: HostCluster, hostState: ReachedHost): boolean {
  const { lostFiles = [] } = hostState.process?.nextStart ?? {}
  return lostFiles.length > 0 && runsWithOurPaths(cluster, hostState) && !runsOnDeletedData(cluster, hostState)
}

function runsWithOurPaths(cluster: HostCluster, hostState: ReachedHost): boolean {
  const { ETCD_DATA_DIR: data, ETCD_WAL_DIR: log } = hostState.process?.environment ?? {}
  return !belongsToOtherTool(hostState) && data === cluster.paths.data && log === walDirOf(cluster)
}

/** The nodes whose hosts answer and have the database of a member. */
export function survivorsOf(cluster: Cluster, observed: ObservedState): NodeName[] {
  return reachedHosts(observed).flatMap(([name, hostState]) =>
    hostState.files.has(`${clusterOn(cluster, name).paths.data}/member/snap`) ? [name] : [],
  )
}
