import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { hasForeignData } from './foreign.ts'

/**
 * Reasons not to rename the data in our data directory: nothing shows that it belongs to this cluster. An etcd that is
 * only stopped for now, such as a static pod of Kubernetes, leaves its data exactly like this. `clusterId`: the ID that
 * etcd gave this cluster, if known.
 */
export function checkForeignData(
  cluster: Cluster,
  host: NodeName,
  hostState: ReachedHost,
  clusterId: string | undefined,
): Problem[] {
  if (!hasForeignData(clusterOn(cluster, host), hostState, clusterId)) return []
  const { data } = clusterOn(cluster, host).paths
  return refusalOn(host, {
    code: 'foreign-data',
    message: `${data} holds the data of a member, and nothing shows that it belongs to cluster ${cluster.name}`,
    tried: `look for signs of cluster ${cluster.name} in ${data} and beside it`,
    ...(hostState.logIds === undefined
      ? {}
      : { answered: `the data belongs to the cluster with id ${hostState.logIds.clusterId}` }),
    next: [
      'its etcd may only be stopped for now (maintenance, a static pod of Kubernetes), so etcd-deploy leaves the data as it is',
      'use another host, or set other `paths` in the inventory',
    ],
  })
}

/** Finds hosts whose member belongs to an earlier or later cluster, which has the same name and CA but another ID. */
export function checkClusterId(observed: ObservedState, clusterId: string): Problem[] {
  return reachedHosts(observed).flatMap(([host, { etcd, logIds, formed }]) => {
    // The host's bootstrap marker (`formed`) shows that it is ours, also if somebody has restored other data there.
    if (formed?.clusterId === clusterId) return []
    const other = [etcd?.clusterId, logIds?.clusterId, formed?.clusterId].find(
      (id) => id !== undefined && id !== clusterId,
    )
    if (other === undefined) return []
    return refusalOn(host, {
      message: `this host has a member of the cluster with ID ${other}, not of ${clusterId}`,
      tried: 'compare the cluster ID on the host with the one in pki/',
      next: 'use the inventory and the pki/ directory that belong to this host; another controller may have newer ones',
    })
  })
}
