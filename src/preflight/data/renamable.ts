import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { restrictionOf } from '#observe/disk/mount-options.ts'
import { diskWaitFacts } from '#observe/foreign/own-process.ts'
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
    ...checkDiskAnswers(cluster, name, hostState),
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
    ...checkDiskAnswers(cluster, name, hostState, isMember ? [elsewhere] : []),
    ...readOnlyDirectories(clusterOn(cluster, name), hostState).flatMap((directory) =>
      readOnly(name, directory, 'a new member cannot keep its data there', isMember ? [elsewhere] : []),
    ),
  ]
}

/** A member that hangs on its disk cannot be stopped. Once that was tried, `checkOwnProcess` refuses every change. */
function checkDiskAnswers(
  cluster: Cluster,
  name: NodeName,
  hostState: ReachedHost,
  otherwise: string[] = [],
): Problem[] {
  if (hostState.etcd?.waitsForDisk !== true || hostState.unkillablePid !== undefined) return []
  const facts = diskWaitFacts(cluster, name, hostState)
  return refusalOn(name, { ...facts, next: [...facts.next, ...otherwise] })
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
