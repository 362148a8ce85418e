import { suggest } from '#base/suggest.ts'
import { refusal, refusalOn, warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { hasQuorum } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { bytesText } from '#ui/units.ts'
import { databasesOf, type MemberDatabase } from './databases.ts'
import { defragTool } from './steps.ts'

/**
 * Refuses to reclaim space during the alarm CORRUPT. etcdctl would clear it together with NOSPACE, and a compaction
 * deletes revisions that may show which member has the correct data.
 */
export function checkNotCorrupt(observed: ObservedState): Problem[] {
  if (!activeAlarms(observed).some(({ kind }) => kind === 'CORRUPT')) return []
  return refusal({
    message: 'etcd has the alarm CORRUPT: the data of the members differs, so no space is reclaimed',
    tried: 'read the alarms of the cluster',
    next: `repair the cluster first: ${suggest`status`} lists the steps`,
  })
}

const twoWalFilesBytes = 128 * 2 ** 20

export function checkHasQuorum(cluster: Cluster, observed: ObservedState): Problem[] {
  if (hasQuorum(cluster, observed)) return []
  // A host without our bootstrap marker, on which another etcd runs.
  const isUnmanaged = reachedHosts(observed).some(([, { formed, others }]) => formed === undefined && others.length > 0)
  return refusal({
    message: 'too few members are healthy to reclaim space',
    tried: 'count the healthy members',
    next: isUnmanaged
      ? `if another tool has set up the members, convert them first: ${suggest`adopt --convert`}`
      : `repair the members first: ${suggest`status`} shows the cause`,
  })
}

/**
 * Checks the tool and the disk space for a defragmentation. It writes a second copy of the data, and etcd needs space
 * for two more WAL files. `inUseBytes` overrides the size of the data, for a check before a compaction.
 */
export function checkDefrag(cluster: Cluster, name: NodeName, observed: ObservedState, inUseBytes?: number): Problem[] {
  const hostState = reached(observed, name)
  const database = databasesOf(observed).find((each) => each.name === name)
  if (hostState === undefined || database === undefined) return []
  const tool = defragTool(cluster, database.version)
  if (!hostState.files.has(tool))
    return refusalOn(name, {
      message: `${tool} is missing, so the member cannot be defragmented`,
      next: `set binaries in the inventory to a complete release of etcd, then: ${suggest`up`}`,
    })
  const { data } = clusterOn(cluster, name).paths
  const freeBytes = 1024 * (hostState.space.get(data)?.freeKiB ?? Infinity)
  const neededBytes = (inUseBytes ?? database.inUseBytes ?? database.sizeBytes) + twoWalFilesBytes
  if (freeBytes >= neededBytes) return []
  return refusalOn(name, {
    message: `a defragmentation needs ${bytesText(neededBytes)} of free disk space for a second copy of the data`,
    tried: `df ${data}`,
    answered: `${bytesText(freeBytes)} are free`,
    next: 'free space or make the disk larger, then run the same command again',
  })
}

/**
 * Warns of members whose databases were left out. `wasFull` means that their files may be at the quota, or may reach it
 * when the members apply the writes that they have missed.
 */
export function leftOutProblems(
  { nodes }: Cluster,
  databases: readonly Pick<MemberDatabase, 'name'>[],
  { wasFull } = { wasFull: false },
): Problem[] {
  const message = 'the member is not healthy or could not be read, so its database was left out'
  return nodes
    .filter(({ name }) => databases.every((each) => each.name !== name))
    .map(({ name }) =>
      warningOn(
        name,
        wasFull
          ? {
              message: `${message}; if it starts by itself, as after a boot, it can raise the alarm NOSPACE for the whole cluster`,
              next: [
                'once its host answers, run the same command again',
                `or, if it stays away for long: ${suggest`member remove ${name}`}`,
              ],
            }
          : { message, next: `find the cause with ${suggest`status`}, then run the same command again` },
      ),
    )
}
