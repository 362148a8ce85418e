import type { HostCluster } from '#inventory/model.ts'
import type { ReachedHost } from '../state.ts'

/**
 * Whether the host has all data that etcd needs to start: database and log, also if the WAL has its own disk. Without
 * log files, etcd would start as an empty member.
 */
export function hasWholeMember(cluster: HostCluster, host: ReachedHost): boolean {
  const { data, wal } = cluster.paths
  const hasWal = wal === undefined ? host.files.has(`${data}/member/wal`) : host.walEntries.includes('member')
  return host.files.has(`${data}/member/snap`) && hasWal && host.hasNoLog !== true
}

export function hasMemberData(cluster: HostCluster, host: ReachedHost): boolean {
  return host.files.has(`${cluster.paths.data}/member`) || host.walEntries.includes('member')
}
