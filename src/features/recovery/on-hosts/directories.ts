import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'

/** On the disk whose space a restore has checked. `up` ignores directories called `member.…`. */
export function uploadDirectory(cluster: Cluster, host: NodeName): string {
  return `${clusterOn(cluster, host).paths.data}/member.upload`
}

/** The new data of a member, until the old cluster has ended. */
export function preparedDirectory(cluster: Cluster, host: NodeName): string {
  return `${uploadDirectory(cluster, host)}/prepared`
}
