import type { FoundEtcd } from '#found/etcd.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import type { Difference } from './differences.ts'

/** Lists the resource limits of a static Pod. Our unit has only those of `service.dropIn`. */
export function podDifferences({ service }: Cluster, { name }: Node, { podLimits = {} }: FoundEtcd): Difference[] {
  return Object.entries(podLimits).map(([resource, now]) => {
    const key = directives.get(resource)
    const after =
      key === undefined
        ? 'not set'
        : (service.dropIn.findLast((line) => line.startsWith(key)) ?? `not set; service.dropIn can set ${key}`)
    return { member: name, subject: `${resource} limit of the Pod`, now, after }
  })
}

const directives = new Map([
  ['cpu', 'CPUQuota='],
  ['memory', 'MemoryMax='],
])
