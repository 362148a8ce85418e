import { sidesOf } from '#observe/sides.ts'
import { droppedNodes } from '#preflight/data/newer.ts'
import type { ClusterStatus } from './model.ts'
import type { StatusReading } from './reading.ts'

/** Lists the separate clusters that the hosts form, if there are several. */
export function sidesStatus({ cluster, observed }: StatusReading): Pick<ClusterStatus, 'sides'> {
  const sides = sidesOf(observed).map(({ hosts, clusterId, revision, takesWrites }) => ({
    hosts,
    clusterId,
    revision,
    takesWrites,
  }))
  const [only, second] = sides
  if (second !== undefined) return { sides }
  // A forced start drops a majority, whose members then exit. The removal of one of two members drops only half.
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
