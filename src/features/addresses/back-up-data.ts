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
 * Stops each member before a recovery without quorum, and copies its data to `name` in its data directory, if the disk
 * has space. The copies are for the operator: etcd-deploy never reads or deletes them.
 */
export function backUpData(name: string): EtcdStep {
  return {
    name: 'copy of the data',
    next: ({ cluster }, observed) =>
      changeEach(observed, (on, host) => {
        const own = clusterOn(cluster, host)
        const isCopied = on.dataEntries.includes(name)
        if (isHealthy(on) || isCopied || !hasMemberData(own, on) || !hasRoom(own, on)) return undefined
        const { data, wal = '' } = own.paths
        const bytes = 1024 * (on.recovery?.dataKiB ?? 0)
        return {
          what: `stop the member and copy its data to ${data}/${name}`,
          why: 'the cluster has no quorum, so no snapshot can be taken',
          script: withGrowth({ text: copyData, args: [cluster.service.name, name, data, wal] }, data, bytes),
          timeoutMs: 1_800_000 + timeForSize(bytes),
          after: (now) => ({ ...stopped(now), dataEntries: [...now.dataEntries, name] }),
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
