import { plainPath } from '#base/plain-word.ts'
import { layoutOf } from '#deployed/layout.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, HostCluster } from '#inventory/model.ts'
import { hasMemberData } from '../data/member-data.ts'
import type { ReachedHost } from '../state.ts'

/**
 * What this cluster installs on a host: the systemd unit, etcd's environment file (`settings`), the script that runs
 * etcdctl with endpoints and certificate (`wrapper`), and the binaries.
 */
export type HostPart = 'unit' | 'settings' | 'wrapper' | 'binaries'

/** `cluster`: the etcd-deploy cluster that owns the part; absent if another tool or a person created it. */
export type Ownership = { kind: 'absent' } | { kind: 'ours' | 'foreign'; cluster?: string }

/** Finds the owner of a part of a host. All checks use this function, so they agree on what must not be changed. */
export function ownershipOf(cluster: Cluster, hostState: ReachedHost, part: HostPart): Ownership {
  const layout = layoutOf(cluster)
  const paths = { unit: layout.unit, settings: layout.env, wrapper: layout.wrapper, binaries: layout.binarySums }
  const file = hostState.files.get(paths[part])
  // A masked unit is a link to /dev/null.
  if (file === undefined || (part === 'unit' && hostState.unit.isMasked === true)) return { kind: 'absent' }
  const owner = managedBy(file.text ?? '')
  if (owner === undefined) return { kind: 'foreign' }
  return { kind: owner === cluster.name ? 'ours' : 'foreign', cluster: owner }
}

/** Finds the owner of a member's data. */
export function dataOwnershipOf(cluster: HostCluster, hostState: ReachedHost): Ownership {
  if (!hasMemberData(cluster, hostState)) return { kind: 'absent' }
  return isOurData(cluster, hostState) ? { kind: 'ours', cluster: cluster.name } : { kind: 'foreign' }
}

/**
 * The data does not contain the cluster's name, so files beside it must prove that it is ours. The data of another etcd
 * that is only stopped has no such files.
 */
function isOurData(cluster: HostCluster, hostState: ReachedHost): boolean {
  const layout = layoutOf(cluster)
  const hasUnit = ownershipOf(cluster, hostState, 'unit').kind === 'ours'
  const inUse = pathsInUse(cluster, hostState)
  // The member uses another data directory, so the files below prove nothing about the directory in the inventory.
  if (inUse !== undefined && inUse.data !== cluster.paths.data) return false
  // Our unit, our marker of the bootstrap, or the file that our unit writes when the member is ready.
  if (hasUnit || hostState.formed?.cluster === cluster.name || hostState.files.has(layout.wasReady)) return true
  const settings = envValues(hostState.files.get(layout.env)?.text ?? '')
  return ownershipOf(cluster, hostState, 'settings').kind === 'ours' && settings['ETCD_DATA_DIR'] === cluster.paths.data
}

/** The other etcd-deploy cluster that owns this part, if there is one. */
export function otherOwnerOf(cluster: Cluster, hostState: ReachedHost, part: HostPart): string | undefined {
  const ownership = ownershipOf(cluster, hostState, part)
  return ownership.kind === 'foreign' ? ownership.cluster : undefined
}

/** The cluster in the header of a file that etcd-deploy has written. */
export function managedBy(text: string): string | undefined {
  return /^# Managed by etcd-deploy for cluster (\S+);/m.exec(text)?.[1]
}

/** A member's directories for its data, a separate write-ahead log, and its settings and certificates. */
export interface PathsInUse {
  data: string
  wal: string | undefined
  config: string
}

/**
 * The directories that the member on a host was set up with: our unit file names them, and an edit of `paths` in the
 * inventory does not change them. Undefined: the host has no unit of this cluster.
 */
export function pathsInUse(cluster: Cluster, hostState: ReachedHost): PathsInUse | undefined {
  if (ownershipOf(cluster, hostState, 'unit').kind !== 'ours') return undefined
  const text = hostState.files.get(layoutOf(cluster).unit)?.text ?? ''
  const [data, wal] = /^RequiresMountsFor=(.+)$/m.exec(text)?.[1]?.split(' ') ?? []
  const config = /^EnvironmentFile=(.+)\/etcd\.env$/m.exec(text)?.[1]
  if (data === undefined || config === undefined) return undefined
  // Prefer the data directory of the running process, as the unit may have been rewritten since its start.
  const inUse = hostState.process?.environment['ETCD_DATA_DIR'] ?? data
  // These paths appear in suggested commands, so they must be safe in a shell.
  return { data: plainPath(inUse), wal: wal && plainPath(wal), config: plainPath(config) }
}

/**
 * The member's present directory of settings, if `paths.config` in the inventory now names another one. The private
 * keys of its certificates would be left behind there. Undefined if TLS is off.
 */
export function formerConfigOf(cluster: Cluster, hostState: ReachedHost): string | undefined {
  const config = pathsInUse(cluster, hostState)?.config
  return config === cluster.paths.config || cluster.tls.mode === 'off' ? undefined : config
}
