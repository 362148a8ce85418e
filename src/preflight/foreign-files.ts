import { layoutOf } from '#deployed/layout.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { otherOwnerOf, ownershipOf } from '#observe/foreign/ownership.ts'
import type { ReachedHost } from '#observe/state.ts'

/** Files that `up` would overwrite or give to another owner, without a sign that etcd-deploy created them. */
export function checkForeignFiles(cluster: Cluster, host: NodeName, hostState: ReachedHost): Problem[] {
  const binaries = foreignBinaries(cluster, hostState)
  const settings = foreignSettings(cluster, hostState)
  const binariesOwner = areInstalled(cluster, hostState) ? undefined : otherOwnerOf(cluster, hostState, 'binaries')
  const settingsOwner = otherOwnerOf(cluster, hostState, 'settings')
  return [
    ...(binariesOwner === undefined ? [] : ofOtherCluster(host, binariesOwner, cluster.paths.bin, 'paths.bin')),
    ...(settingsOwner === undefined ? [] : ofOtherCluster(host, settingsOwner, cluster.paths.config, 'paths.config')),
    ...(binaries.length === 0 ? [] : notCreatedByUs(host, binaries, 'paths.bin')),
    ...(settings.length === 0 ? [] : notCreatedByUs(host, settings, 'paths.config')),
  ]
}

/**
 * Returns the programs of etcd in `paths.bin` that somebody else has put there. etcd-deploy marks its own with a file
 * of checksums (`binarySums`). There are none if the inventory says to use installed binaries (`areInstalled`).
 */
function foreignBinaries(cluster: Cluster, hostState: ReachedHost): string[] {
  const layout = layoutOf(cluster)
  // The checksums are written right after the binaries, so a first `up` may have been interrupted between the two. The
  // host then has the state directory of etcd-deploy, but no marker of a bootstrapped cluster (`formed`).
  const isInterruptedFirstRun = hostState.formed === undefined && hostState.files.has(layout.stateDir)
  if (hostState.files.has(layout.binarySums) || isInterruptedFirstRun || areInstalled(cluster, hostState)) return []
  return [layout.etcd, layout.etcdctl, layout.etcdutl].filter((path) => hostState.files.has(path))
}

/**
 * Returns the files of others in `paths.config`: those that `up` would overwrite, or else all files there, if `up`
 * would change the permissions of the directory.
 */
function foreignSettings(cluster: Cluster, hostState: ReachedHost): string[] {
  const layout = layoutOf(cluster)
  const { config } = cluster.paths
  const settings = ownershipOf(cluster, hostState, 'settings')
  // If etcd-deploy has written the settings for another cluster, `checkForeignFiles` reports that separately.
  const isWrittenByEtcdDeploy = settings.kind !== 'absent' && settings.cluster !== undefined
  if (isWrittenByEtcdDeploy || hostState.formed !== undefined || hostState.files.has(layout.stateDir)) return []
  const written = [
    layout.env,
    layout.clientCa,
    layout.peerCa,
    layout.serverCert,
    layout.serverKey,
    layout.peerCert,
    layout.peerKey,
    layout.adminCert,
  ]
  const existing = written.filter((path) => hostState.files.has(path))
  if (existing.length > 0) return existing
  const folder = hostState.files.get(config)
  // `down` keeps this directory, with its permissions, if it contains files of others.
  const hasOurPermissions = folder?.owner === 'root' && folder.group === cluster.service.group && folder.mode === 0o750
  return folder === undefined || hasOurPermissions ? [] : hostState.configEntries.map((entry) => `${config}/${entry}`)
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
