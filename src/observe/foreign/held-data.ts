import { suggest } from '#base/suggest.ts'
import { walDirOf } from '#deployed/layout.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { OtherEtcd, ReachedHost } from '../state.ts'

/** Members that still run as another tool has set them up. Only `adopt` may change them. */
export function checkConverted(cluster: Cluster, name: NodeName, hostState: ReachedHost): Problem[] {
  const other = hostState.others.find((each) => heldData(clusterOn(cluster, name), each).length > 0)
  if (other === undefined || other.isManaged === true || hostState.unit.loaded) return []
  return refusalOn(name, {
    code: 'not-converted',
    message: `the member still runs as another tool has set it up, ${otherEtcdName(other)}`,
    tried: 'look for processes that are called etcd or use our data directory',
    next: [
      `let etcd-deploy manage it: ${suggest`adopt --convert`}`,
      'or, if this is another cluster: set other ports, other paths and another service.name in the inventory',
    ],
  })
}

/** The data directories of our member in which the other etcd has open files. */
export function heldData(cluster: HostCluster, { folders }: OtherEtcd): string[] {
  const ours = [`${cluster.paths.data}/member`, walDirOf(cluster), cluster.foundData && `${cluster.foundData}/member`]
  return [...new Set(folders)].filter((folder) => ours.includes(folder))
}

export function otherEtcdName({ unit, pid }: OtherEtcd): string {
  return unit === '' ? `process ${pid}` : `as unit ${unit}`
}
