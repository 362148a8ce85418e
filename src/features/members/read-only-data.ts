import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { restrictionOf } from '#observe/disk/mount-options.ts'
import { memberOfNode } from '#observe/members.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'

/** Refuses the host of a new member, before etcd removes the old one or adds one that cannot start. */
export function checkWritableData(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const on = reached(observed, name)
  const isMember = memberOfNode(cluster, name, observed) !== undefined
  const elsewhere = `or use another host: ${suggest`member replace ${name} --with ADDRESS`}`
  return (on === undefined ? [] : readOnlyDirectories(clusterOn(cluster, name), on)).flatMap((directory) =>
    readOnly(name, directory, 'a new member cannot keep its data there', isMember ? [elsewhere] : []),
  )
}

/** Refuses only the cleanup of a host: a member whose disk has failed must still be able to leave. */
export function checkRenamableData(cluster: Cluster, name: NodeName, on: ReachedHost): Problem[] {
  const own = clusterOn(cluster, name)
  return (hasMemberData(own, on) ? readOnlyDirectories(own, on) : []).flatMap((directory) =>
    readOnly(name, directory, 'the data cannot be renamed, and the host is not cleaned up'),
  )
}

/** The preflight of every command checks the directories that do not exist yet. */
function readOnlyDirectories({ paths }: HostCluster, on: ReachedHost): string[] {
  return [paths.data, paths.wal ?? []].flat().filter((path) => on.files.has(path) && restrictionOf(path, on) === 'ro')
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
