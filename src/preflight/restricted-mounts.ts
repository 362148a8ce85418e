import { layoutOf } from '#deployed/layout.ts'
import { errorOn, noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { restrictionOf } from '#observe/disk/mount-options.ts'
import type { ReachedHost } from '#observe/state.ts'
import { wrapperPaths } from '#observe/wrappers.ts'

/**
 * Checks that the member's file systems let it run etcd and write its files. Otherwise the other members would
 * bootstrap the cluster without it.
 */
export function restrictionProblems(cluster: Cluster, name: NodeName, hostState: ReachedHost): Problem[] {
  const { paths } = clusterOn(cluster, name)
  const layout = layoutOf(cluster)
  const problem = (path: string, why: string, next: string): Problem =>
    errorOn(name, {
      code: 'mount-restricted',
      message: `${path} is on a file system that is mounted ${why}`,
      tried: 'read /proc/mounts',
      next,
    })
  // Only a path that is still missing is reported.
  const isReadOnly = (path: string): boolean => !hostState.files.has(path) && restrictionOf(path, hostState) === 'ro'
  const configurable = (['bin', 'config', 'data', 'wal'] as const).flatMap((key) => {
    const path = paths[key]
    if (path === undefined || !isReadOnly(path)) return []
    return [problem(path, 'read-only', `set ${pathKey(cluster, name, key)} to a directory on another file system`)]
  })
  const fixed = [layout.unit, layout.stateDir]
    .filter(isReadOnly)
    .map((path) => problem(path, 'read-only', 'mount it read-write, or use another host: this path cannot be changed'))
  const cannotRun = restrictionOf(layout.etcd, hostState) === 'noexec' && hostState.process === undefined
  return [
    ...configurable,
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
    // The wrapper is the script `etcdctl` for users on the host. If it has no usable place, that is only worth a note.
    ...(hostState.files.has(layout.wrapper) || wrapperPaths(cluster, hostState, 'etcdctl').length > 0
      ? []
      : [
          noteOn(name, {
            code: 'wrapper-not-installed',
            message: `${layout.wrapper} cannot be installed, as its file system is mounted ${restrictionOf(layout.wrapper, hostState) === 'ro' ? 'read-only' : 'noexec'}; the member does not need it`,
            next: `set paths.wrapper to another directory. Or to use etcdctl on ${name}, pass endpoint and certificate yourself: ${layout.etcdctl} --endpoints … --cacert ${layout.adminCa} --cert ${layout.adminCert} --key ${layout.adminKey}`,
          }),
        ]),
  ]
}
