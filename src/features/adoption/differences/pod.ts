import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import type { AdoptionDifference } from './differences.ts'

/** Lists the resource limits of a static Pod. Our unit has only those of `service.dropIn`. */
export function podDifferences(
  { service }: Cluster,
  { name }: Node,
  { podLimits = {} }: UnmanagedEtcd,
): AdoptionDifference[] {
  return Object.entries(podLimits).map(([resource, current]) => {
    const key = directives.get(resource)
    const after =
      key === undefined
        ? 'not set'
        : (service.dropIn.findLast((line) => line.startsWith(key)) ?? `not set; service.dropIn can set ${key}`)
    return { member: name, subject: `${resource} limit of the Pod`, now: current, after }
  })
}

const directives = new Map([
  ['cpu', 'CPUQuota='],
  ['memory', 'MemoryMax='],
])
