import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { otherDataOwner } from '#observe/data/data-owner.ts'
import { partitionsOf, partitionsText, type Partition } from '#observe/partitions.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { lostDataRepairText } from '../data/replacement.ts'
import { recoverLine } from '../lost-host.ts'
import { checkStartQuorum } from '../quorum/start.ts'
import { startAdvice } from '../start-advice.ts'

/**
 * Refuses to change members if the hosts have split into several clusters (partitions), or if data was restored by
 * hand, as after a repair with etcd's own tools. The user must choose which partition to keep. `isChanged` selects the
 * hosts that the command changes: a split among the other hosts is no obstacle.
 */
export function checkOneCluster(
  cluster: Cluster,
  observed: ObservedState,
  isChanged: (host: NodeName) => boolean = () => true,
): Problem[] {
  const partitions = partitionsOf(observed, isChanged)
  // The first partition is the original cluster, unless its data was restored by hand too.
  const splitOffHosts = partitions
    .filter(({ isRestored }, index) => isRestored || index > 0)
    .flatMap(({ hosts }) => hosts)
  const [first, ...others] = partitions
  if (first === undefined || !splitOffHosts.some(isChanged)) return []
  const about = { code: 'other-cluster', tried: 'compare the cluster IDs and the member lists of all hosts' }
  if (others.length === 0)
    return refusalOn(splitOffHosts.join(', '), {
      ...about,
      message: `the data was restored without etcd-deploy, so it has the new cluster ID ${first.clusterId}`,
      next: `to keep this data, with a short outage: ${recoverLine(first.newest)}`,
    })
  return refusalOn(splitOffHosts.join(', '), {
    ...about,
    message: [
      partitionsText(partitions),
      ...splitOffHosts.flatMap((host) => ownerText(cluster, observed, host) ?? []),
    ].join('; '),
    next: choices(cluster, observed, first, others),
  })
}

/** Advises how to get back the keys of a partition that a command discards. */
export function lostWritesAdvice(): string {
  return `to copy such keys from the renamed data, see "I have already tried something" in ${manual('docs/emergencies.md')}`
}

/** Lists one way to keep each partition. Recommends the first partition if it is the only one that takes writes. */
function choices(cluster: Cluster, observed: ObservedState, first: Partition, others: readonly Partition[]): string[] {
  const hostsOutside = (partition: Partition): NodeName[] =>
    [first, ...others].flatMap((each) => (each === partition ? [] : each.hosts))
  const keepAdvice = (partition: Partition, how = recoverLine(partition.newest)): string =>
    `to keep the data of ${partition.hosts.join(', ')}, and lose the writes that only ${hostsOutside(partition).join(', ')} took: ${how}`
  const splitOffHosts = hostsOutside(first)
  const repair = repairWithoutOutage(cluster, observed, first, splitOffHosts)
  const running = splitOffHosts.filter((host) => reached(observed, host)?.process !== undefined)
  const stopAdvice =
    first.takesWrites && running.length > 0
      ? [`to gain time, stop one side until its repair: ${suggest`stop --on ${running.join(',')}`}`]
      : []
  if (repair !== undefined && first.takesWrites && !others.some(({ takesWrites }) => takesWrites))
    return [
      `recommended: keep the data of ${first.hosts.join(', ')}, which clients use now, without an outage: ${repair}`,
      // Warn of lost writes even here, as nothing on a host proves that its stopped member has never served.
      `that only renames the data of ${splitOffHosts.join(', ')}; if it has served since the split, any client may have written there, and the cluster lacks those writes`,
      ...stopAdvice,
      ...others.map((partition) => `or, with an outage, ${keepAdvice(partition)}`),
    ]
  return [
    'each side may have writes that the other lacks, whatever their revisions, as a client with several endpoints uses any of them; the side that you give up keeps its data under another name',
    ...stopAdvice,
    keepAdvice(first, repair),
    ...others.map((partition) => keepAdvice(partition)),
  ]
}

/**
 * Notes that the data of a split-off host has the wrong owner, as after a restore as root. The user need not correct
 * that: with the right owner, the member would only start to serve as a separate cluster.
 */
function ownerText(cluster: Cluster, observed: ObservedState, host: NodeName): string | undefined {
  const hostState = reached(observed, host)
  const { user } = cluster.service
  const owner = hostState && otherDataOwner(clusterOn(cluster, host), hostState)
  if (owner === undefined || owner.user === user) return undefined
  return `the data of ${host} belongs to ${owner.user} instead of ${user}, which you need not correct for the repair`
}

/**
 * Returns the command that repairs the other hosts while this partition keeps running. Returns undefined unless it is
 * the original cluster and has a quorum, or would get one if its members were started.
 */
function repairWithoutOutage(
  cluster: Cluster,
  observed: ObservedState,
  partition: Partition,
  [firstSplitOffHost = '']: readonly NodeName[],
): string | undefined {
  if (partition.isRestored) return undefined
  if (partition.takesWrites) return lostDataRepairText(cluster, firstSplitOffHost, observed)
  const { names, line } = startAdvice(cluster, observed)
  return names.length > 0 && checkStartQuorum(cluster, observed, new Set(names)).length === 0 ? line : undefined
}
