import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '../state.ts'

/** The data that `down` has renamed last, grouped by hosts with the same directories. */
export function setAsideAt(cluster: Cluster, observed: ObservedState): { hosts: NodeName[]; folders: string[] }[] {
  const archives = reachedHosts(observed).flatMap(([host, hostState]) => {
    const folders = archivedDataOf(clusterOn(cluster, host), hostState)
    return folders.length === 0 ? [] : [{ host, folders }]
  })
  const byDirectories = Map.groupBy(archives, ({ folders }) => folders.join('\n'))
  return [...byDirectories.values()].flatMap((same) => {
    const [first] = same
    return first === undefined ? [] : [{ hosts: same.map(({ host }) => host), folders: first.folders }]
  })
}

/** The newest renamed data directories of one host. */
export function archivedDataOf({ paths }: HostCluster, hostState: ReachedHost): string[] {
  const newest = [
    { folder: paths.data, name: newestOf(hostState.dataEntries) },
    ...(paths.wal === undefined ? [] : [{ folder: paths.wal, name: newestOf(hostState.walEntries) }]),
  ]
  return newest.flatMap(({ folder, name }) => (name === undefined ? [] : [`${folder}/${name}`]))
}

/** The dates in these names sort as text. */
function newestOf(entries: readonly string[]): string | undefined {
  return entries
    .filter((entry) => /^member\.\d{4}-\d\d-\d\dT\d{6}Z$/.test(entry))
    .toSorted()
    .at(-1)
}
