import { posix } from 'node:path'

import { quote } from '#base/quote.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { mountPointOf, realPath } from '#observe/disk/mount-options.ts'
import type { ReachedHost } from '#observe/state.ts'

/**
 * Refuses a mount at or below `member`, in the data directory or the WAL directory. A mount point cannot be renamed. A
 * mount below it moves along, but at the next boot it covers the new data with the old. So a mount that is only
 * configured counts too. With `purge`, so does one in renamed data, because the deletion would empty it and then fail.
 */
export function checkMountsInData(
  cluster: Cluster,
  name: NodeName,
  hostState: ReachedHost,
  { purge = false } = {},
): Problem[] {
  const hostCluster = clusterOn(cluster, name)
  const { data, wal } = hostCluster.paths
  const folders = [data, wal ?? []].flat().map((folder) => realPath(folder, hostState))
  const isAffected = (entry = ''): boolean => entry === 'member' || (purge && entry.startsWith('member.'))
  const isInData = (path: string): boolean =>
    folders.some((folder) => isAffected(posix.relative(folder, path).split('/')[0]))
  const mounts = mountsOf(hostState).filter(({ path }) => isInData(path))
  return [...Map.groupBy(mounts, ({ path }) => path)].flatMap(([path, same]) => {
    const isMounted = same.some(({ source }) => source === 'kernel')
    const service = cluster.service.name
    const [old, copy, hidden] = [path, `${path}.copy`, `${path}.hidden`].map(quote)
    const copyOff = `systemctl stop ${service} && cp -aT ${old} ${copy} && sync && umount -R ${old} && mv -T ${old} ${hidden} && mv -T ${copy} ${old}`
    const forget = same.flatMap(({ source, unit = '' }) => {
      if (source === 'kernel') return []
      return source === 'fstab'
        ? `delete its line in /etc/fstab on ${name}, then run there: systemctl daemon-reload`
        : `as root on ${name}: systemctl disable ${quote(unit)}; rm -f ${quote(`/etc/systemd/system/${unit}`)}`
    })
    return refusalOn(name, {
      code: 'mount-in-data',
      message: `${path} ${isMounted ? 'is a mount point' : 'can be mounted again at the next boot'}, so the data cannot be ${purge ? 'deleted' : 'renamed'} safely`,
      tried: 'read /proc/mounts, /etc/fstab and the mount units',
      next: [
        ...(isMounted
          ? [
              `copy the files off that mount, on one host at a time; as root on ${name}: ${copyOff}`,
              `or, if that disk has failed and the member is to be replaced, as root on ${name}: systemctl stop ${service}; umount -Rl ${old}`,
            ]
          : []),
        ...(isMounted || hasCompleteData(hostCluster, hostState)
          ? []
          : ['if that disk has the data of the member, mount it first, and run the same command again']),
        ...forget,
        ...(isMounted ? [`if the member ran before, start it there: systemctl start --no-block ${service}`] : []),
        'then run the same command again; a disk for etcd belongs at paths.data or paths.wal',
      ],
    })
  })
}

interface Mount {
  path: string
  source: 'kernel' | 'fstab' | 'unit'
  unit?: string
}

function mountsOf(hostState: ReachedHost): Mount[] {
  const { mounts, fstab, mountUnits = [] } = hostState
  // The kernel and fstab write a space as \040. fstab may also have further slashes, and symbolic links.
  const pathOf = (written: string): string => {
    const path = written.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number(`0o${octal}`)))
    return realPath(posix.resolve('/', path), hostState)
  }
  return [
    ...mounts.map((path): Mount => ({ path: pathOf(path), source: 'kernel' })),
    ...fstab.map((path): Mount => ({ path: pathOf(path), source: 'fstab' })),
    ...mountUnits.map((unit): Mount => ({ path: pathOf(mountPointOf(unit) ?? ''), source: 'unit', unit })),
  ]
}
