import { plainPath } from '#base/plain-word.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { mayAdd, mayRemove } from '#etcd/quorum.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { dataFolders } from '#inventory/paths/data-folders.ts'
import { runsOnDeletedData, runsOnReplacedData } from '#observe/data/member-data.ts'
import { mountOf, realPath } from '#observe/disk/mount-options.ts'
import { memberList, voters } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'

/**
 * Reasons not to stop or restart members: the files that they have open are no longer at their paths, so their data
 * would be lost. `among`: the members that would be stopped.
 */
export function checkLostFiles(cluster: Cluster, observed: ObservedState, among?: ReadonlySet<NodeName>): Problem[] {
  const hostsThat = (test: (cluster: HostCluster, hostState: ReachedHost) => boolean): NodeName[] =>
    reachedHosts(observed)
      .filter(([host, hostState]) => among?.has(host) !== false && test(clusterOn(cluster, host), hostState))
      .map(([host]) => host)
  return [
    ...deletedDataProblems(cluster, hostsThat(runsOnDeletedData), observed),
    ...replacedDataProblems(cluster, hostsThat(runsOnReplacedData), observed),
  ]
}

function replacedDataProblems(cluster: Cluster, hosts: readonly NodeName[], observed: ObservedState): Problem[] {
  if (hosts.length === 0) return []
  const folders = dataFolders(cluster, hosts)
  const unmounts = reachedHosts(observed).flatMap(([host, hostState]) =>
    (hosts.includes(host) ? coveringMounts(clusterOn(cluster, host), hostState) : []).map(
      (mount) => `  ${suggest`exec --sudo --on ${host} -- umount ${mount}`}`,
    ),
  )
  const cause = unmounts.length === 0 ? 'were replaced' : 'are hidden by a mount'
  return refusalOn(hosts.join(', '), {
    code: 'data-replaced',
    message: `the running member's files in ${folders.all.join(' or ')} ${cause}: its next start would get other data, without the newer writes`,
    tried: `compare the files that etcd has open with ${folders.data.join(' or ')}`,
    next: [
      `save the data now, before any restart: ${suggest`snapshot save FILE`}`,
      ...rebuildAdvice(cluster, hosts, observed),
      ...(unmounts.length === 0
        ? []
        : [`or remove the mount, and see whether ${suggest`status`} is content:`, ...unmounts]),
    ],
  })
}

/** The mounts that hide open files. Such a file still has its name, while one that was moved away has another. */
function coveringMounts(cluster: HostCluster, hostState: ReachedHost): string[] {
  const { data, wal = data } = cluster.paths
  const hidden = (hostState.process?.nextStart?.lostFiles ?? []).filter((name) =>
    [data, wal].some((folder) =>
      new RegExp(`^${RegExp.escape(realPath(folder, hostState))}/member/(snap/|wal/)?[^/]+$`).test(name),
    ),
  )
  return [...new Set(hidden.map((name) => plainPath(mountOf(name, hostState))))].filter((mount) => mount.length > 1)
}

function deletedDataProblems(cluster: Cluster, hosts: readonly NodeName[], observed: ObservedState): Problem[] {
  if (hosts.length === 0) return []
  const folders = dataFolders(cluster, hosts)
  return refusalOn(hosts.join(', '), {
    code: 'data-deleted',
    message: `the data in ${folders.all.join(' or ')} was deleted while the member runs: it still serves, but its data is lost as soon as its process ends`,
    tried: `compare the files that etcd has open with ${folders.data.join(' or ')}`,
    next: [
      `save the data now, before any restart: ${suggest`snapshot save FILE`} (without its directories, etcd ends by itself within 30 s)`,
      ...rebuildAdvice(cluster, hosts, observed),
    ],
  })
}

/**
 * Advises replacing the members if possible, and otherwise a restore. A replacement works even if all other members run
 * on deleted files.
 */
function rebuildAdvice(cluster: Cluster, hosts: readonly NodeName[], observed: ObservedState): string[] {
  const all = linkedVoters(cluster, observed)
  const haveOthersQuorum = (host: NodeName): boolean => {
    const others = all.filter(({ name }) => name !== host)
    return (
      others.length > 0 && [mayRemove(host, all), mayAdd(others, cluster.version)].every(({ kind }) => kind === 'may')
    )
  }
  const canReplace = memberList(observed) !== undefined && hosts.every(haveOthersQuorum)
  const rebuild = `rebuild ${hosts.length === 1 ? 'the member' : 'the members, one after the other'}, while the cluster serves:`
  const replacements = hosts.map((host) => `  ${suggest`member replace ${host}`}`)
  if (canReplace) return [`then ${rebuild}`, ...replacements]
  const restore = [
    'start a new cluster from that snapshot, which loses later writes, so stop the clients first:',
    `  ${suggest`snapshot restore --replace FILE`}`,
  ] as const
  // A member that is only stopped is no reason to give up the cluster.
  const down = voters(cluster, observed).flatMap(({ name, health }) =>
    health === 'healthy' || hosts.includes(name) ? [] : name,
  )
  if (down.length === 0) return [`then ${restore[0]}`, restore[1]]
  return [
    `then repair ${down.join(' and ')} as ${suggest`status`} advises, and ${rebuild}`,
    ...replacements,
    `only if that is not possible, ${restore[0]}`,
    restore[1],
  ]
}
