import { layoutOf } from '#deployed/layout.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { otherOwnerOf, ownershipOf } from '#observe/foreign/ownership.ts'
import type { ReachedHost } from '#observe/state.ts'

/** Files that `up` would overwrite or give to another owner, without a sign that etcd-deploy created them. */
export function checkForeignFiles(cluster: Cluster, host: NodeName, on: ReachedHost): Problem[] {
  const binaries = foreignBinaries(cluster, on)
  const settings = foreignSettings(cluster, on)
  const pushed = areInstalled(cluster, on) ? undefined : otherOwnerOf(cluster, on, 'binaries')
  const set = otherOwnerOf(cluster, on, 'settings')
  return [
    ...(pushed === undefined ? [] : ofOtherCluster(host, pushed, cluster.paths.bin, 'paths.bin')),
    ...(set === undefined ? [] : ofOtherCluster(host, set, cluster.paths.config, 'paths.config')),
    ...(binaries.length === 0 ? [] : notCreatedByUs(host, binaries, 'paths.bin')),
    ...(settings.length === 0 ? [] : notCreatedByUs(host, settings, 'paths.config')),
  ]
}

function foreignBinaries(cluster: Cluster, on: ReachedHost): string[] {
  const at = layoutOf(cluster)
  // The checksums are written right after the binaries, so a first `up` may have been interrupted between the two.
  const isFirst = on.formed === undefined && on.files.has(at.stateDir)
  if (on.files.has(at.binarySums) || isFirst || areInstalled(cluster, on)) return []
  return [at.etcd, at.etcdctl, at.etcdutl].filter((path) => on.files.has(path))
}

function foreignSettings(cluster: Cluster, on: ReachedHost): string[] {
  const at = layoutOf(cluster)
  const { config } = cluster.paths
  const settings = ownershipOf(cluster, on, 'settings')
  const isFromHere = settings.kind !== 'absent' && settings.cluster !== undefined
  if (isFromHere || on.formed !== undefined || on.files.has(at.stateDir)) return []
  const written = [at.env, at.clientCa, at.peerCa, at.serverCert, at.serverKey, at.peerCert, at.peerKey, at.adminCert]
  const there = written.filter((path) => on.files.has(path))
  if (there.length > 0) return there
  const folder = on.files.get(config)
  // `down` keeps this directory, with its permissions, if it contains files of others.
  const hasOurPermissions = folder?.owner === 'root' && folder.group === cluster.service.group && folder.mode === 0o750
  return folder === undefined || hasOurPermissions ? [] : on.configEntries.map((entry) => `${config}/${entry}`)
}

/** Two clusters can share a host if each has its own directories. */
function ofOtherCluster(
  host: NodeName,
  owner: string,
  folder: string,
  setting: 'paths.bin' | 'paths.config',
): Problem[] {
  return refusalOn(host, {
    message: `${folder} holds the ${setting === 'paths.bin' ? 'binaries' : 'settings'} of cluster ${owner}`,
    tried: `check which cluster manages ${folder}`,
    next: `set ${setting} to another directory; two clusters on one host must not share a path, port or service.name`,
  })
}

function notCreatedByUs(host: NodeName, paths: string[], setting: 'paths.bin' | 'paths.config'): Problem[] {
  const [first = ''] = paths
  return refusalOn(host, {
    code: 'foreign-file',
    message: `${first} already exists and was not created by etcd-deploy`,
    tried: 'look for signs of etcd-deploy beside it',
    answered: paths.slice(0, 10).join(', '),
    next: [`if another etcd needs it: set ${setting} to another directory`, 'if no program needs it: rename it'],
  })
}
