import { dataDirectories } from '#desired/data-directories.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { reached, type ObservedFile, type ObservedState } from '#observe/state.ts'
import type { AdoptionComparison } from './differences.ts'

/**
 * Checks the data and WAL directories of members that etcd-deploy is about to take over from another tool. A directory
 * that gets another owner or mode is a difference. One that etcd's new account could use only by locking other users
 * out (`isClosed`) is an obstacle. `others` lists the entries of a directory that are not etcd's.
 */
export function compareDirectories(
  cluster: Cluster,
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>,
  observed: ObservedState,
): AdoptionComparison {
  const { name, user, group } = cluster.service
  const result: AdoptionComparison = { differences: [], obstacles: [] }
  for (const [member, { account }] of etcds) {
    const hostCluster = clusterOn(cluster, member)
    const hostState = reached(observed, member)
    if (hostState === undefined) continue
    // The subdirectory `member` belongs to etcd alone, even if the data directory is shared.
    const memberDir = {
      path: `${hostCluster.paths.data}/member`,
      mode: 0o700,
      owner: user,
      group,
      others: [],
      isClosed: false,
    }
    for (const { path, others, isClosed, ...desired } of [...dataDirectories(hostCluster, hostState), memberDir]) {
      const file = hostState.files.get(path)
      if (file?.type !== 'directory') continue
      const current = accessText(file)
      const after = accessText({ ...file, ...desired })
      if (current !== after)
        result.differences.push({ member, subject: `owner and mode of ${path}`, now: current, after })
      // An account that runs etcd now can write there, for example by an ACL.
      if (isClosed !== true || account === `${user}:${group}`) continue
      const kind = path === hostCluster.paths.data ? 'data' : 'wal'
      const [what, to] =
        kind === 'data' ? [memberDir.path, `/var/lib/${name}`] : ['its .wal files', `/var/lib/${name}-wal`]
      result.obstacles.push({
        member,
        message: `${user} could not write to ${path} (${current}) without taking it from its other users${others.length === 0 ? '' : `: it also holds ${others.slice(0, 5).join(', ')}`}`,
        next: `on one member at a time: stop etcd, move ${what} into a new directory such as ${to}, set --${kind}-dir to that, and start etcd; then set ${pathKey(cluster, member, kind)} in the inventory`,
      })
    }
  }
  return result
}

function accessText({ owner, group, mode }: ObservedFile): string {
  return `${owner}:${group} ${mode.toString(8)}`
}
