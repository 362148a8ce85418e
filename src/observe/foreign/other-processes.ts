import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { takenPorts } from '../network/port-conflicts.ts'
import type { ReachedHost } from '../state.ts'
import { heldData, otherEtcdName } from './held-data.ts'
import { adoptAdvice } from './traces.ts'

/** Another etcd that uses ports or data of our member. An etcd that uses neither is no problem. */
export function checkOtherEtcd(cluster: Cluster, node: Node, hostState: ReachedHost): Problem[] {
  return hostState.others.flatMap((other) => {
    const ports = takenPorts(node, other.listening).map(({ what, port }) => `the ${what} port ${port}`)
    const data = heldData(clusterOn(cluster, node), other).map((folder) => `the data in ${folder}`)
    const held = [...ports, ...data]
    if (held.length === 0) return []
    return refusalOn(node.name, {
      code: 'foreign-etcd',
      message: `another etcd runs here, ${otherEtcdName(other)}, and uses ${held.join(', ')}`,
      tried: 'look for processes that are called etcd or use our data directory',
      next: [
        'to run a member beside it: set other ports, other paths and another service.name in the inventory',
        ...(other.isManaged === true ? [] : [adoptAdvice]),
      ],
    })
  })
}
