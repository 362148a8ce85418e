import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { lacksData } from '#observe/data/member-data.ts'
import { holdsIn } from '#observe/holds.ts'
import { hasQuorum, isHealthy, remainingLearners } from '#observe/members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { possiblyRemovedMembers } from '../quorum/possibly-removed.ts'
import { startAdvice } from '../start-advice.ts'
import { typedOperation } from '../typed-operation.ts'
import { unfinishedOperation } from '../unfinished.ts'
import { lostDataRepairText } from './replacement.ts'

interface Circumstances {
  observed: ObservedState
  /** Stopped members that must start before this member can be replaced. */
  waiting?: readonly NodeName[]
  /** This member's missing data blocks the replacement of another member. */
  isObstacle?: boolean | undefined
  /** The controller's record of an unfinished command, if it has one. */
  local?: OperationRecord | undefined
}

/**
 * Refuses to go on if a member of a bootstrapped cluster has no data. The advice goes through the causes, the most
 * likely first: an unmounted file system, an interrupted `down`, and data that is really lost.
 */
export function missingDataError(
  cluster: Cluster,
  name: NodeName,
  host: ReachedHost,
  { observed, waiting = [], isObstacle, local }: Circumstances,
): Problem[] {
  const hostCluster = clusterOn(cluster, name)
  const { data, wal } = hostCluster.paths
  const mountAdvice = unmounted(hostCluster, host).map(mountFirst)
  return refusalOn(name, {
    code: 'data-missing',
    message: `this member's data is gone: the cluster was formed, but ${data} holds no member`,
    tried: `look into ${data}${wal === undefined ? '' : ` and ${wal}`}`,
    answered:
      mountAdvice.length > 0
        ? 'a file system is not mounted'
        : 'all file systems that /etc/fstab lists for this data are mounted',
    next:
      mountAdvice.length > 0
        ? mountAdvice
        : [
            'if a disk is missing or not mounted: mount it and run the command again',
            // `down` renames the data instead of deleting it. But if any member is healthy, renamed data is only left
            // over from an earlier member.
            ...(reachedHosts(observed).some(([, hostState]) => isHealthy(hostState))
              ? []
              : archivedDataOf(hostCluster, host)
            ).map(
              (renamed) =>
                `there is data in ${renamed}: if the removal of the cluster was interrupted, finish it: ${suggest`down`}`,
            ),
            ...lostDataAdvice(cluster, name, { observed, waiting, isObstacle, local }),
          ],
  })
}

/** Advises what to do if the data is really lost. A replacement needs a quorum; without one, only a recovery helps. */
function lostDataAdvice(
  cluster: Cluster,
  name: NodeName,
  { observed, waiting = [], isObstacle = false, local }: Circumstances,
): string[] {
  const mayHaveData = cluster.nodes.filter((node) => {
    const host = reached(observed, node.name)
    return host === undefined || !lacksData(clusterOn(cluster, node), host)
  })
  if (mayHaveData.length > 0 && restoresAllAtOnce(unfinishedOperation(observed, local)))
    return [
      `if the data is really lost: switch off the host of ${name} so that it cannot start again, and finish the restore with ${name} in --gone; the other members then start over with their newest data`,
    ]
  // Without quorum, etcd returns no member list, so the voters are estimated: all nodes, except for learners and for
  // members that an unfinished operation may have removed already.
  const nonVoterCount = remainingLearners(observed) + possiblyRemovedMembers(cluster, observed).length
  if (
    !hasQuorum(cluster, observed) &&
    mayHaveData.length - nonVoterCount < quorumOf(cluster.nodes.length - nonVoterCount)
  ) {
    const survivors = mayHaveData.flatMap((node) => (reached(observed, node.name) === undefined ? [] : [node.name]))
    if (survivors.length > 0) return recoverFromAdvice(survivors)
    return [
      `if the data is really lost, too few members are left for a quorum: restore the newest backup with ${suggest`recover`}, or run ${suggest`down`} and ${suggest`up`} for an empty cluster`,
    ]
  }
  // A waiting member whose host was reinstalled may have its data, but no unit. Only `up` installs that.
  const command = waiting.every((host) => reached(observed, host)?.unit.loaded === true) ? 'start' : 'up'
  // The file `adopting` exists while `adopt --convert` takes a member over from another tool. Only that command can
  // start such a member, and `startAdvice` knows it.
  const isConverting = waiting.some((host) => reached(observed, host)?.files.has(layoutOf(cluster).adopting))
  const advice = startAdvice(cluster, observed)
  const needsHeld = advice.names.some((host) => holdsIn(cluster, observed).has(host))
  const start = isConverting || needsHeld ? advice.line : suggest`${command} --on ${waiting.join(',')}`
  return [
    ...(waiting.length === 0 && !needsHeld ? [] : [`start the other members first: ${start}`]),
    `if the data is really lost: ${lostDataRepairText(cluster, name, observed, { isObstacle })} (starting a known member on an empty directory would corrupt the cluster)`,
  ]
}

/**
 * Whether the operation restores all members at once. Such a restore allows neither a repair nor a new `recover`, and
 * can only continue without the host.
 */
function restoresAllAtOnce(record: OperationRecord | undefined): boolean {
  const operation = record && typedOperation(record)
  return operation?.name === 'restore' && !operation.throughOneMember
}

function recoverFromAdvice(names: readonly NodeName[]): string[] {
  const which = names.length === 1 ? names.join() : `one of ${names.join(', ')}`
  return [
    `if the data is really lost, too few members are left for a quorum: form a new cluster with the data of ${which}: ${suggest`recover`}`,
  ]
}

/**
 * Refuses a host whose file system for the data is not mounted. The data may be on that disk, and new data on the bare
 * mount point would be hidden after the next boot.
 */
export function notMounted(cluster: Cluster, name: NodeName, host: ReachedHost): Problem[] {
  const hostCluster = clusterOn(cluster, name)
  const { data, wal } = hostCluster.paths
  return refusalOn(name, {
    code: 'data-not-mounted',
    message: `the file system for ${wal === undefined ? data : `${data} or ${wal}`} is not mounted, so its data cannot be checked`,
    tried: 'compare /etc/fstab with what is mounted',
    next: unmounted(hostCluster, host).map(mountFirst),
  })
}

/** File systems in /etc/fstab that hold the data or the WAL, but are not mounted. */
export function unmounted({ paths }: HostCluster, host: ReachedHost): string[] {
  const holdsData = (mount: string): boolean =>
    [paths.data, paths.wal].some((path) => path !== undefined && `${path}/`.startsWith(`${mount}/`))
  return host.fstab
    .map((mount) => mount.replace(/(?<=.)\/+$/, ''))
    .filter((mount) => mount !== '/' && !host.mounts.includes(mount) && holdsData(mount))
}

function mountFirst(path: string): string {
  return `${path} is in /etc/fstab but not mounted: mount ${path}, then run the command again; if that disk is lost, mount a new one or delete the line`
}
