import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import type { EtcdStep } from '#desired/state.ts'
import type { HostCluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { isHealthy } from '#observe/members.ts'
import type { ReachedHost } from '#observe/state.ts'
import { changeEach, stopped } from '#steps/host-change.ts'
import { withGrowth } from '#steps/with-growth.ts'

/**
 * A step of `change-ip` for a cluster that has lost its quorum together with its addresses. Before the members get new
 * ones, it stops each member and copies its data to `name` in its data directory, if the disk has space. The copies are
 * for the operator: etcd-deploy never reads or deletes them.
 */
export function backUpData(name: string): EtcdStep {
  return {
    name: 'copy of the data',
    next: ({ cluster }, observed) =>
      changeEach(observed, (hostState, host) => {
        const hostCluster = clusterOn(cluster, host)
        // A resumed run may find the copy, or a member that is healthy again and so must not be stopped.
        const isCopied = hostState.dataEntries.includes(name)
        if (
          isHealthy(hostState) ||
          isCopied ||
          !hasMemberData(hostCluster, hostState) ||
          !hasRoom(hostCluster, hostState)
        )
          return undefined
        const { data, wal = '' } = hostCluster.paths
        const bytes = 1024 * (hostState.recovery?.dataKiB ?? 0)
        return {
          what: `stop the member and copy its data to ${data}/${name}`,
          why: 'the cluster has no quorum, so no snapshot can be taken',
          // `withGrowth` reports the progress of the copy, from the size of the directory.
          script: withGrowth({ text: copyData, args: [cluster.service.name, name, data, wal] }, data, bytes),
          timeoutMs: 1_800_000 + timeForSize(bytes),
          // Predicts the state of the host after this change.
          after: (current) => ({ ...stopped(current), dataEntries: [...current.dataEntries, name] }),
        }
      }),
  }
}

/** Requires some reserve, so that the copy does not fill the disk. */
export function hasRoom({ paths }: HostCluster, { space, recovery }: ReachedHost): boolean {
  const needed = (recovery?.dataKiB ?? Infinity) * 1.1 + 64 * 1024
  return [paths.data, paths.wal ?? paths.data].every((path) => (space.get(path)?.freeKiB ?? 0) > needed)
}

const copyData = shellFile(import.meta.url, './copy-data.sh')
