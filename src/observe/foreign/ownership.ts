import { plainPath } from '#base/plain-word.ts'
import { layoutOf } from '#deployed/layout.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, HostCluster } from '#inventory/model.ts'
import { hasMemberData } from '../data/member-data.ts'
import type { ReachedHost } from '../state.ts'

/** A part of a host that this cluster has, or will have. */
export type Part = 'unit' | 'settings' | 'wrapper' | 'binaries'

/** `cluster`: the etcd-deploy cluster that owns the part; absent if another tool or a person created it. */
export type Ownership = { kind: 'absent' } | { kind: 'ours' | 'foreign'; cluster?: string }

/** Finds the owner of a part of a host. All checks use this function, so they agree on what must not be changed. */
export function ownershipOf(cluster: Cluster, on: ReachedHost, part: Part): Ownership {
  const at = layoutOf(cluster)
  const paths = { unit: at.unit, settings: at.env, wrapper: at.wrapper, binaries: at.binarySums }
  const file = on.files.get(paths[part])
  // A masked unit is a link to /dev/null.
  if (file === undefined || (part === 'unit' && on.unit.isMasked === true)) return { kind: 'absent' }
  const owner = managedBy(file.text ?? '')
  if (owner === undefined) return { kind: 'foreign' }
  return { kind: owner === cluster.name ? 'ours' : 'foreign', cluster: owner }
}

/** The same for the data of a member. */
export function dataOwnershipOf(cluster: HostCluster, on: ReachedHost): Ownership {
  if (!hasMemberData(cluster, on)) return { kind: 'absent' }
  return isOurData(cluster, on) ? { kind: 'ours', cluster: cluster.name } : { kind: 'foreign' }
}

/**
 * The data does not contain the cluster's name, so files beside it must prove that it is ours. The data of another etcd
 * that is only stopped has no such files.
 */
function isOurData(cluster: HostCluster, on: ReachedHost): boolean {
  const at = layoutOf(cluster)
  const hasUnit = ownershipOf(cluster, on, 'unit').kind === 'ours'
  const inUse = pathsInUse(cluster, on)
  // The member uses another data directory, and the other signs are about that one.
  if (inUse !== undefined && inUse.data !== cluster.paths.data) return false
  if (hasUnit || on.formed?.cluster === cluster.name || on.files.has(at.wasReady)) return true
  const settings = envValues(on.files.get(at.env)?.text ?? '')
  return ownershipOf(cluster, on, 'settings').kind === 'ours' && settings['ETCD_DATA_DIR'] === cluster.paths.data
}

/** The other etcd-deploy cluster that owns this part, if there is one. */
export function otherOwnerOf(cluster: Cluster, on: ReachedHost, part: Part): string | undefined {
  const ownership = ownershipOf(cluster, on, part)
  return ownership.kind === 'foreign' ? ownership.cluster : undefined
}

/** The cluster in the header of a file that etcd-deploy has written. */
export function managedBy(text: string): string | undefined {
  return /^# Managed by etcd-deploy for cluster (\S+);/m.exec(text)?.[1]
}

export interface PathsInUse {
  data: string
  wal: string | undefined
  config: string
}

/**
 * The directories that the member on a host was set up with: our unit file names them, and an edit of `paths` in the
 * inventory does not change them. Undefined: the host has no unit of this cluster.
 */
export function pathsInUse(cluster: Cluster, on: ReachedHost): PathsInUse | undefined {
  if (ownershipOf(cluster, on, 'unit').kind !== 'ours') return undefined
  const text = on.files.get(layoutOf(cluster).unit)?.text ?? ''
  const [data, wal] = /^RequiresMountsFor=(.+)$/m.exec(text)?.[1]?.split(' ') ?? []
  const config = /^EnvironmentFile=(.+)\/etcd\.env$/m.exec(text)?.[1]
  if (data === undefined || config === undefined) return undefined
  // A running process proves its data directory, also if its unit was written again since.
  const inUse = on.process?.environment['ETCD_DATA_DIR'] ?? data
  // Suggested commands have these paths.
  return { data: plainPath(inUse), wal: wal && plainPath(wal), config: plainPath(config) }
}

/** The directory of the member's settings, if it is not the one in the inventory. */
export function formerConfigOf(cluster: Cluster, on: ReachedHost): string | undefined {
  const config = pathsInUse(cluster, on)?.config
  return config === cluster.paths.config || cluster.tls.mode === 'off' ? undefined : config
}
