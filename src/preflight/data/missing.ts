import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { lacksData } from '#observe/data/member-data.ts'
import { hasQuorum, isHealthy, learnersLeft } from '#observe/members.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { possiblyRemovedMembers } from '../quorum/possibly-removed.ts'
import { startAdvice } from '../start-advice.ts'
import { typedOperation } from '../typed-operation.ts'
import { unfinishedOperation } from '../unfinished.ts'
import { replacement } from './replacement.ts'

interface Circumstances {
  observed: ObservedState
  /** Stopped members that must start before this member can be replaced. */
  waiting?: readonly NodeName[]
  /** This member keeps another one from being replaced. */
  isObstacle?: boolean | undefined
  /** The controller's operation record. */
  local?: OperationRecord | undefined
}

/** Names an unmounted file system as the most likely cause, then an interrupted `down`. */
export function dataGone(
  cluster: Cluster,
  name: NodeName,
  host: ReachedHost,
  { observed, waiting = [], isObstacle, local }: Circumstances,
): Problem[] {
  const own = clusterOn(cluster, name)
  const { data, wal } = own.paths
  const mount = unmounted(own, host).map(mountFirst)
  return refusalOn(name, {
    code: 'data-missing',
    message: `this member's data is gone: the cluster was formed, but ${data} holds no member`,
    tried: `look into ${data}${wal === undefined ? '' : ` and ${wal}`}`,
    answered:
      mount.length > 0
        ? 'a file system is not mounted'
        : 'all file systems that /etc/fstab lists for this data are mounted',
    next:
      mount.length > 0
        ? mount
        : [
            'if a disk is missing or not mounted: mount it and run the command again',
            // If other members are healthy, an earlier member has left this directory.
            ...(reachedHosts(observed).some(([, on]) => isHealthy(on)) ? [] : archivedDataOf(own, host)).map(
              (aside) =>
                `there is data in ${aside}: if the removal of the cluster was interrupted, finish it: ${suggest`down`}`,
            ),
            ...ifLost(cluster, name, { observed, waiting, isObstacle, local }),
          ],
  })
}

/** etcd removes and adds members only while it has quorum. */
function ifLost(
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
      `if the data is really lost: switch off the host of ${name}, and finish the restore with ${name} in --gone; the other members then start over with their newest data`,
    ]
  const noVote = learnersLeft(observed) + possiblyRemovedMembers(cluster, observed).length
  if (!hasQuorum(cluster, observed) && mayHaveData.length - noVote < quorumOf(cluster.nodes.length - noVote)) {
    const left = mayHaveData.flatMap((node) => (reached(observed, node.name) === undefined ? [] : [node.name]))
    if (left.length > 0) return restoreDataOf(left)
    return [
      `if the data is really lost, too few members are left for a quorum: restore the newest backup with ${suggest`recover`}, or run ${suggest`down`} and ${suggest`up`} for an empty cluster`,
    ]
  }
  // A reinstalled host has the data, but no etcd to start.
  const command = waiting.every((host) => reached(observed, host)?.unit.loaded === true) ? 'start' : 'up'
  const isConverting = waiting.some((host) => reached(observed, host)?.files.has(layoutOf(cluster).adopting))
  const start = isConverting ? startAdvice(cluster, observed).line : suggest`${command} --on ${waiting.join(',')}`
  return [
    ...(waiting.length === 0 ? [] : [`start the other members first: ${start}`]),
    `if the data is really lost: ${replacement(cluster, name, observed, { isObstacle })} (starting a known member on an empty directory would corrupt the cluster)`,
  ]
}

/** Such a restore admits neither a repair nor a new `recover`, and can only continue without the host. */
function restoresAllAtOnce(record: OperationRecord | undefined): boolean {
  const operation = record && typedOperation(record)
  return operation?.name === 'restore' && !operation.throughOneMember
}

function restoreDataOf(names: readonly NodeName[]): string[] {
  const which = names.length === 1 ? names.join() : `one of ${names.join(', ')}`
  return [
    `if the data is really lost, too few members are left for a quorum: form a new cluster with the data of ${which}: ${suggest`recover`}`,
  ]
}

/** The data may be on the unmounted disk. New data on the bare mount point would be hidden after the next boot. */
export function notMounted(cluster: Cluster, name: NodeName, host: ReachedHost): Problem[] {
  const own = clusterOn(cluster, name)
  const { data, wal } = own.paths
  return refusalOn(name, {
    code: 'data-not-mounted',
    message: `the file system for ${wal === undefined ? data : `${data} or ${wal}`} is not mounted, so its data cannot be checked`,
    tried: 'compare /etc/fstab with what is mounted',
    next: unmounted(own, host).map(mountFirst),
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
