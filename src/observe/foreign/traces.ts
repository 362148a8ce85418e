import { suggestAsIs } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { ReachedHost } from '../state.ts'
import { checkConverted } from './held-data.ts'
import { checkOwnProcess } from './own-process.ts'
import { ownershipOf } from './ownership.ts'

/** Finds signs that a host's member belongs to another cluster or was set up by hand, and so must not be changed. */
export function checkForeignTraces(cluster: Cluster, name: NodeName, host: ReachedHost): Problem[] {
  const layout = layoutOf(cluster)
  // Our own member would otherwise look like another etcd, or like another program on our ports.
  const stray = checkOwnProcess(cluster, name, host)
  if (stray.length > 0) return stray
  const renamed = renamedService(cluster, name, host)
  if (renamed.length > 0) return renamed
  // Refuses a member that still runs as another tool has set it up, until `adopt` has converted it.
  const unconverted = checkConverted(cluster, name, host)
  if (unconverted.length > 0) return unconverted
  // `formed` is the marker that a bootstrap leaves on the host, with the name of its cluster.
  if (host.formed !== undefined && host.formed.cluster !== cluster.name) {
    return refusalOn(name, {
      message: `this host belongs to cluster ${host.formed.cluster === '' ? '(unreadable record)' : host.formed.cluster}, not to ${cluster.name}`,
      tried: `read ${layout.formed}`,
      next: [
        'use another host, or another service name and other paths in the inventory',
        `to free the host: ${suggestAsIs`member remove NODE`}, with the inventory of that cluster`,
      ],
    })
  }
  const unit = ownershipOf(cluster, host, 'unit')
  const { loaded, fragment, enabled, active } = host.unit
  // `fragment` is the file from which systemd has loaded the unit. If it is a package's, and is disabled and stopped,
  // it is no obstacle: our unit in /etc takes precedence.
  const isUnused = !enabled && ['inactive', 'failed'].includes(active) && /^(\/usr)?\/lib\//.test(fragment)
  const isElsewhere = loaded && fragment !== '' && fragment !== layout.unit && !isUnused
  if (unit.kind !== 'foreign' && !isElsewhere) return []
  const owningCluster = unit.kind === 'absent' ? undefined : unit.cluster
  return refusalOn(name, {
    code: 'foreign-unit',
    message:
      owningCluster === undefined
        ? `the unit ${cluster.service.name}.service already exists and was not created by etcd-deploy`
        : `${cluster.service.name}.service belongs to cluster ${owningCluster}`,
    tried: `read ${host.unit.fragment || layout.unit}`,
    next: [
      'give this cluster another service.name, ports and paths in the inventory, or use another host',
      adoptAdvice,
    ],
  })
}

/** The member belongs to a unit with another name: `service.name` was edited after the member was set up. */
function renamedService(cluster: Cluster, host: NodeName, hostState: ReachedHost): Problem[] {
  const layout = layoutOf(cluster)
  const isOurs = (part: 'unit' | 'settings'): boolean => ownershipOf(cluster, hostState, part).kind === 'ours'
  // `formerUnit` is another unit file that reads our settings. If our own unit exists too, that one is not the
  // member's, but something like a backup job.
  if (hostState.formerUnit === undefined || !isOurs('settings') || isOurs('unit')) return []
  const current = /([^/]+)\.service$/.exec(hostState.formerUnit)?.[1] ?? hostState.formerUnit
  return refusalOn(host, {
    code: 'service-name-changed',
    message: `the member of cluster ${cluster.name} is ${current}.service on this host, but the inventory sets service.name to ${cluster.service.name}`,
    tried: `look for the unit that uses ${layout.env}`,
    next: `restore the name in the inventory: service: { name: '${current}' }; a member that was set up keeps its service name`,
  })
}

/** Advice for users who want to keep such a cluster. */
export const adoptAdvice = `to keep the cluster that runs there, and manage it with etcd-deploy: ${suggestAsIs`adopt ADDRESS`}`
