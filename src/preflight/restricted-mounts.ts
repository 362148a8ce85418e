import { layoutOf } from '#deployed/layout.ts'
import { errorOn, noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { restrictionOf } from '#observe/disk/mount-options.ts'
import type { ReachedHost } from '#observe/state.ts'
import { wrapperPlaces } from '#observe/wrappers.ts'

/** Checks that the member's file systems let it run etcd and write its files, before a cluster is formed without it. */
export function restrictionProblems(cluster: Cluster, name: NodeName, on: ReachedHost): Problem[] {
  const { paths } = clusterOn(cluster, name)
  const at = layoutOf(cluster)
  const problem = (path: string, why: string, next: string): Problem =>
    errorOn(name, {
      code: 'mount-restricted',
      message: `${path} is on a file system that is mounted ${why}`,
      tried: 'read /proc/mounts',
      next,
    })
  const isReadOnly = (path: string): boolean => !on.files.has(path) && restrictionOf(path, on) === 'ro'
  const own = (['bin', 'config', 'data', 'wal'] as const).flatMap((key) => {
    const path = paths[key]
    if (path === undefined || !isReadOnly(path)) return []
    return [problem(path, 'read-only', `set ${pathKey(cluster, name, key)} to a directory on another file system`)]
  })
  const fixed = [at.unit, at.stateDir]
    .filter(isReadOnly)
    .map((path) => problem(path, 'read-only', 'mount it read-write, or use another host: this path cannot be changed'))
  const cannotRun = restrictionOf(at.etcd, on) === 'noexec' && on.process === undefined
  return [
    ...own,
    ...fixed,
    ...(cannotRun
      ? [
          problem(
            paths.bin,
            'noexec, so that systemd cannot run etcd',
            'set paths.bin to a directory on another file system, or mount this one with exec',
          ),
        ]
      : []),
    ...(on.files.has(at.wrapper) || wrapperPlaces(cluster, on, 'etcdctl').length > 0
      ? []
      : [
          noteOn(name, {
            code: 'wrapper-not-installed',
            message: `${at.wrapper} cannot be installed, as its file system is mounted ${restrictionOf(at.wrapper, on) === 'ro' ? 'read-only' : 'noexec'}; the member does not need it`,
            next: `set paths.wrapper to another directory. Or to use etcdctl on ${name}, pass endpoint and certificate yourself: ${at.etcdctl} --endpoints … --cacert ${at.adminCa} --cert ${at.adminCert} --key ${at.adminKey}`,
          }),
        ]),
  ]
}
