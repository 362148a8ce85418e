import { envName } from '#etcd/settings/env-line.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ObservedHost, ReachedHost } from '../state.ts'
import { heldData } from './held-data.ts'

/**
 * Describes the host of a member that another tool has set up like that of any other member, so that its health counts
 * for the quorum. Once the member runs in our unit, the host is returned unchanged.
 */
export function asUnmanagedHost(cluster: Cluster, name: NodeName, hostState: ObservedHost): ObservedHost {
  const unmanagedMember = cluster.nodes.find((node) => node.name === name)?.found
  if (unmanagedMember === undefined || hostState.kind !== 'reached' || hostState.process !== undefined) return hostState
  if (!hostState.others.some(({ pid }) => pid === unmanagedMember.pid)) return hostState
  const environment = Object.fromEntries(
    Object.entries(unmanagedMember.settings).map(([flag, value]) => [envName(flag), value]),
  )
  return {
    ...hostState,
    found: unmanagedMember,
    process: { executable: unmanagedMember.executable, upS: unmanagedMember.upS, environment },
    unit: { ...hostState.unit, active: 'active', sub: 'running' },
    // Do not report the member itself, or a script that runs its container, as another etcd that uses our ports and
    // data.
    others: hostState.others.filter((other) => heldData(clusterOn(cluster, name), other).length === 0),
    listening: [],
    holders: '',
  }
}

/** Returns true if another tool has set up the host's member, and no conversion has created our directories yet. */
export function isUnconverted({ paths }: Cluster, { found: unmanagedMember, files }: ReachedHost): boolean {
  return unmanagedMember !== undefined && !files.has(paths.config)
}
