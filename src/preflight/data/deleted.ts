import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { dataFolders } from '#inventory/paths/data-folders.ts'
import { runsOnDeletedData } from '#observe/data/member-data.ts'
import { memberList, voters } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { checkQuorumToReplace } from '../quorum/members.ts'

/** Reasons not to stop or restart members: their data would be lost. `among`: the members that would be stopped. */
export function checkDeletedData(cluster: Cluster, observed: ObservedState, among?: ReadonlySet<NodeName>): Problem[] {
  const hosts = reachedHosts(observed)
    .filter(([host, hostState]) => among?.has(host) !== false && runsOnDeletedData(clusterOn(cluster, host), hostState))
    .map(([host]) => host)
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
  const canReplace =
    memberList(observed) !== undefined &&
    hosts.every((host) => checkQuorumToReplace(cluster, host, observed).length === 0)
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
