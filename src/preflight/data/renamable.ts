import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { restrictionOf } from '#observe/disk/mount-options.ts'
import { memberOfNode } from '#observe/members.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { checkMountsInData } from './mounts.ts'

/**
 * The conditions for renaming or deleting the data on a host. A command checks them before its first change, because
 * the rename itself comes when the members have stopped.
 */
export function checkRenamableData(
  cluster: Cluster,
  name: NodeName,
  hostState: ReachedHost,
  { purge = false } = {},
): Problem[] {
  const hostCluster = clusterOn(cluster, name)
  if (!purge && !hasMemberData(hostCluster, hostState)) return []
  return [
    ...checkMountsInData(cluster, name, hostState, { purge }),
    ...readOnlyDirectories(hostCluster, hostState).flatMap((directory) =>
      readOnly(name, directory, `the data cannot be ${purge ? 'deleted' : 'renamed'}`),
    ),
  ]
}

/** The same conditions for a host that gets a new or restored member. They also apply if it has no old data. */
export function checkWritableData(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const hostState = reached(observed, name)
  if (hostState === undefined) return []
  const isMember = memberOfNode(cluster, name, observed) !== undefined
  const elsewhere = `or use another host: ${suggest`member replace ${name} --with ADDRESS`}`
  return [
    ...checkMountsInData(cluster, name, hostState),
    ...readOnlyDirectories(clusterOn(cluster, name), hostState).flatMap((directory) =>
      readOnly(name, directory, 'a new member cannot keep its data there', isMember ? [elsewhere] : []),
    ),
  ]
}

/** The existing data directories that are mounted read-only. The preflight of every command checks the missing ones. */
function readOnlyDirectories({ paths }: HostCluster, hostState: ReachedHost): string[] {
  return [paths.data, paths.wal ?? []]
    .flat()
    .filter((path) => hostState.files.has(path) && restrictionOf(path, hostState) === 'ro')
}

function readOnly(name: NodeName, directory: string, effect: string, otherwise: string[] = []): Problem[] {
  return refusalOn(name, {
    code: 'disk-read-only',
    message: `${directory} is on a file system that is mounted read-only, so ${effect}`,
    tried: 'read /proc/mounts',
    next: [
      `on ${name}, see findmnt -T ${directory}, and dmesg for a failing disk`,
      'mount it read-write or replace the disk, then run the same command again',
      ...otherwise,
    ],
  })
}
