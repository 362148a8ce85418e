import { suggestAsIs } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { ReachedHost } from '../state.ts'
import { checkConverted } from './held-data.ts'
import { ownershipOf } from './ownership.ts'

/** Finds signs that a host's member belongs to another cluster or was set up by hand, and so must not be changed. */
export function checkForeignTraces(cluster: Cluster, name: NodeName, host: ReachedHost): Problem[] {
  const at = layoutOf(cluster)
  const renamed = renamedService(cluster, name, host)
  if (renamed.length > 0) return renamed
  const found = checkConverted(cluster, name, host)
  if (found.length > 0) return found
  if (host.formed !== undefined && host.formed.cluster !== cluster.name) {
    return refusalOn(name, {
      message: `this host belongs to cluster ${host.formed.cluster === '' ? '(unreadable record)' : host.formed.cluster}, not to ${cluster.name}`,
      tried: `read ${at.formed}`,
      next: [
        'use another host, or another service name and other paths in the inventory',
        `to free the host: ${suggestAsIs`member remove NODE`}, with the inventory of that cluster`,
      ],
    })
  }
  const unit = ownershipOf(cluster, host, 'unit')
  const { loaded, fragment, enabled, active } = host.unit
  // A package's unit that is disabled and stopped stays so: ours replaces it.
  const isUnused = !enabled && ['inactive', 'failed'].includes(active) && /^(\/usr)?\/lib\//.test(fragment)
  const isElsewhere = loaded && fragment !== '' && fragment !== at.unit && !isUnused
  if (unit.kind !== 'foreign' && !isElsewhere) return []
  const whose = unit.kind === 'absent' ? undefined : unit.cluster
  return refusalOn(name, {
    code: 'foreign-unit',
    message:
      whose === undefined
        ? `the unit ${cluster.service.name}.service already exists and was not created by etcd-deploy`
        : `${cluster.service.name}.service belongs to cluster ${whose}`,
    tried: `read ${host.unit.fragment || at.unit}`,
    next: ['give this cluster another service.name, ports and paths in the inventory, or use another host', takeOver],
  })
}

/** The member belongs to a unit with another name: `service.name` was edited after the member was set up. */
function renamedService(cluster: Cluster, host: NodeName, on: ReachedHost): Problem[] {
  const at = layoutOf(cluster)
  const isOurs = (part: 'unit' | 'settings'): boolean => ownershipOf(cluster, on, part).kind === 'ours'
  // If our own unit exists, the other unit only reads the same settings, as a backup job does.
  if (on.formerUnit === undefined || !isOurs('settings') || isOurs('unit')) return []
  const current = /([^/]+)\.service$/.exec(on.formerUnit)?.[1] ?? on.formerUnit
  return refusalOn(host, {
    code: 'service-name-changed',
    message: `the member of cluster ${cluster.name} is ${current}.service on this host, but the inventory sets service.name to ${cluster.service.name}`,
    tried: `look for the unit that uses ${at.env}`,
    next: `restore the name in the inventory: service: { name: '${current}' }; a member that was set up keeps its service name`,
  })
}

/** Advice for users who want to keep such a cluster. */
export const takeOver = `to keep the cluster that runs there, and manage it with etcd-deploy: ${suggestAsIs`adopt ADDRESS`}`
