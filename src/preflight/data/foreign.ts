import { layoutOf } from '#deployed/layout.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { checkConverted, heldData, nameOf } from '#observe/foreign/held-data.ts'
import { dataOwnershipOf, otherOwnerOf } from '#observe/foreign/ownership.ts'
import { checkForeignTraces } from '#observe/foreign/traces.ts'
import type { ReachedHost } from '#observe/state.ts'
import { checkDataPathsOn } from './elsewhere.ts'

/**
 * Reasons not to stop a member or rename its data: it may belong to another cluster. `clusterId`: the ID that etcd gave
 * this cluster, if known. It identifies the data on a host that was reinstalled.
 */
export function checkHostIsOurs(all: Cluster, host: NodeName, on: ReachedHost, clusterId?: string): Problem[] {
  const cluster = clusterOn(all, host)
  const foreign = checkForeignTraces(cluster, host, on)
  if (on.formerUnit !== undefined && foreign.length > 0) return foreign
  if (checkConverted(cluster, host, on).length > 0) return foreign
  // The other checks read the data directory of the inventory.
  const elsewhere = checkDataPathsOn(cluster, host, on)
  if (foreign.length === 0 && elsewhere.length > 0) return elsewhere
  return [
    ...(foreign.length > 0 ? foreign : foreignSettings(cluster, host, on)),
    ...foreignData(cluster, host, on, clusterId),
    ...dataInUse(cluster, host, on),
  ]
}

/** Removing the directory would also delete these settings, and the keys of a running member. */
function foreignSettings(cluster: Cluster, host: string, on: ReachedHost): Problem[] {
  const owner = otherOwnerOf(cluster, on, 'settings')
  if (owner === undefined) return []
  return refusalOn(host, {
    message: `${cluster.paths.config} holds the settings of cluster ${owner}, not of ${cluster.name}`,
    tried: `read ${layoutOf(cluster).env}`,
    next: 'check paths.config and the hosts in this inventory',
  })
}

/** Without a sign of this cluster, the data may belong to another etcd that runs as another unit. */
function foreignData(cluster: HostCluster, host: string, on: ReachedHost, clusterId: string | undefined): Problem[] {
  const isOurs = clusterId !== undefined && on.logIds?.clusterId === clusterId
  if (isOurs || dataOwnershipOf(cluster, on).kind !== 'foreign') return []
  return refusalOn(host, {
    code: 'foreign-data',
    message: `${cluster.paths.data} holds the data of a member, and nothing shows that it belongs to cluster ${cluster.name}`,
    tried: `look for signs of the cluster beside ${cluster.paths.data}`,
    next: [
      `check ${pathKey(cluster, host, 'data')} and the hosts in this inventory`,
      'an etcd that is only stopped for now may need this data, so etcd-deploy leaves it as it is',
    ],
  })
}

/** Renaming the data would break another etcd that uses it. The ports of that etcd do not matter here. */
function dataInUse(cluster: HostCluster, host: string, on: ReachedHost): Problem[] {
  return on.others
    .filter((other) => heldData(cluster, other).length > 0)
    .flatMap((other) =>
      refusalOn(host, {
        code: 'foreign-etcd',
        message: `another etcd runs here, ${nameOf(other)}, and uses the data in ${heldData(cluster, other).join(', ')}`,
        tried: 'look for processes that are called etcd or use our data directory',
        next: `check ${pathKey(cluster, host, 'data')} and the hosts in this inventory`,
      }),
    )
}
