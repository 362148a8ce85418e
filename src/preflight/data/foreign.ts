import { layoutOf } from '#deployed/layout.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { checkConverted, heldData, otherEtcdName } from '#observe/foreign/held-data.ts'
import { checkOwnProcess } from '#observe/foreign/own-process.ts'
import { dataOwnershipOf, otherOwnerOf } from '#observe/foreign/ownership.ts'
import { checkForeignTraces } from '#observe/foreign/traces.ts'
import type { ReachedHost } from '#observe/state.ts'
import { checkDataPathsOn } from './elsewhere.ts'

/**
 * Reasons not to stop a member or rename its data: it may belong to another cluster. `clusterId`: the ID that etcd gave
 * this cluster, if known. It identifies the data on a host that was reinstalled.
 */
export function checkHostIsOurs(all: Cluster, host: NodeName, hostState: ReachedHost, clusterId?: string): Problem[] {
  // The same cluster, with the paths of this host.
  const cluster = clusterOn(all, host)
  const foreign = checkForeignTraces(cluster, host, hostState)
  // If the member runs under another unit name (`formerUnit`), or still as another tool has set it up (`checkConverted`
  // refuses that), `foreign` says so, and further findings would only follow from that.
  if (hostState.formerUnit !== undefined && foreign.length > 0) return foreign
  if ([checkConverted, checkOwnProcess].some((check) => check(cluster, host, hostState).length > 0)) return foreign
  // The checks below look at the data directory that the inventory names. If the member uses another one, report only
  // that.
  const elsewhere = checkDataPathsOn(cluster, host, hostState)
  if (foreign.length === 0 && elsewhere.length > 0) return elsewhere
  return [
    ...(foreign.length > 0 ? foreign : foreignSettings(cluster, host, hostState)),
    ...foreignData(cluster, host, hostState, clusterId),
    ...dataInUse(cluster, host, hostState),
  ]
}

/**
 * Refuses if the directory for settings belongs to another cluster. Removing our member removes that directory, and
 * with it the settings and keys of the other cluster's member.
 */
function foreignSettings(cluster: Cluster, host: string, hostState: ReachedHost): Problem[] {
  const owner = otherOwnerOf(cluster, hostState, 'settings')
  if (owner === undefined) return []
  return refusalOn(host, {
    message: `${cluster.paths.config} holds the settings of cluster ${owner}, not of ${cluster.name}`,
    tried: `read ${layoutOf(cluster).env}`,
    next: 'check paths.config and the hosts in this inventory',
  })
}

/** Without a sign of this cluster, the data may belong to another etcd that runs as another unit. */
function foreignData(
  cluster: HostCluster,
  host: string,
  hostState: ReachedHost,
  clusterId: string | undefined,
): Problem[] {
  if (!hasForeignData(cluster, hostState, clusterId)) return []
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
function dataInUse(cluster: HostCluster, host: string, hostState: ReachedHost): Problem[] {
  return hostState.others
    .filter((other) => heldData(cluster, other).length > 0)
    .flatMap((other) =>
      refusalOn(host, {
        code: 'foreign-etcd',
        message: `another etcd runs here, ${otherEtcdName(other)}, and uses the data in ${heldData(cluster, other).join(', ')}`,
        tried: 'look for processes that are called etcd or use our data directory',
        next: `check ${pathKey(cluster, host, 'data')} and the hosts in this inventory`,
      }),
    )
}

/** Whether the host has a member's data, and neither our files beside it nor the ID in its write-ahead log show that it is ours. */
export function hasForeignData(cluster: HostCluster, hostState: ReachedHost, clusterId: string | undefined): boolean {
  const isOurs = clusterId !== undefined && hostState.logIds?.clusterId === clusterId
  return !isOurs && dataOwnershipOf(cluster, hostState).kind === 'foreign'
}
