import { partitionsOf } from '#observe/partitions.ts'
import { droppedNodes } from '#preflight/data/newer.ts'
import type { ClusterStatus } from './model.ts'
import type { StatusReading } from './reading.ts'

/** Lists the separate clusters that the hosts form, if there are several. */
export function partitionsStatus({ cluster, observed }: StatusReading): Pick<ClusterStatus, 'sides'> {
  const partitions = partitionsOf(observed).map(({ hosts, clusterId, revision, takesWrites }) => ({
    hosts,
    clusterId,
    revision,
    takesWrites,
  }))
  const [only, second] = partitions
  if (second !== undefined) return { sides: partitions }
  // If a majority of the hosts was dropped from the member list, a forced start has split the cluster, and they count
  // as a second one. An ordinary removal drops at most half: one of two members.
  const dropped = droppedNodes(cluster, observed)
  const kept = only?.hosts.filter((host) => !dropped.includes(host)) ?? []
  if (only === undefined || dropped.length <= kept.length) return {}
  return {
    sides: [
      { ...only, hosts: kept },
      { ...only, hosts: dropped, revision: null, takesWrites: false },
    ],
  }
}
