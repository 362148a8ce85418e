import { envName } from '#etcd/settings/env-line.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ObservedHost, ReachedHost } from '../state.ts'
import { heldData } from './held-data.ts'

/**
 * Describes the host of a member that another tool has set up like that of any other member, so that its health counts
 * for the quorum. Once the member runs in our unit, nothing changes here.
 */
export function asFound(cluster: Cluster, name: NodeName, on: ObservedHost): ObservedHost {
  const found = cluster.nodes.find((node) => node.name === name)?.found
  if (found === undefined || on.kind !== 'reached' || on.process !== undefined) return on
  if (!on.others.some(({ pid }) => pid === found.pid)) return on
  const environment = Object.fromEntries(Object.entries(found.settings).map(([flag, value]) => [envName(flag), value]))
  return {
    ...on,
    found,
    process: { executable: found.executable, upS: found.upS, environment },
    unit: { ...on.unit, active: 'active', sub: 'running' },
    // Do not report the member itself, or a script that runs its container, as another etcd that uses our ports and
    // data.
    others: on.others.filter((other) => heldData(clusterOn(cluster, name), other).length === 0),
    listening: [],
    holders: '',
  }
}

/** Returns true if another tool has set up the host's member, and no conversion has created our directories yet. */
export function isUntouched({ paths }: Cluster, { found, files }: ReachedHost): boolean {
  return found !== undefined && !files.has(paths.config)
}
