import { areInstalled } from '#desired/installed-binaries.ts'
import { noteOn, warningOn, type Problem } from '#engine/problem.ts'
import type { HostCluster, Node } from '#inventory/model.ts'
import type { ReachedHost } from '#observe/state.ts'

/**
 * Debian's package of etcd uses the same unit and data directory. Its scripts do not ask: an upgrade restarts
 * `etcd.service`, and a purge deletes /var/lib/etcd and the user etcd, even long after the package was removed.
 */
export function packageProblems(cluster: HostCluster, { name }: Node, hostState: ReachedHost): Problem[] {
  const { paths, service } = cluster
  return (hostState.packages ?? []).flatMap(({ name: packageName, status }): Problem[] => {
    // dpkg's status of a package that was removed, but not purged, ends with `config-files`.
    const isRemoved = status.endsWith(' config-files')
    const purgeDeletesData = [paths.data, paths.wal].some(isInUsualDirectory)
    if (isRemoved && (purgeDeletesData || service.user === 'etcd'))
      return [
        noteOn(name, {
          code: 'package-not-purged',
          message: `the package ${packageName} was removed, but not purged: a purge would delete /var/lib/etcd and the user etcd`,
          next: `to purge it and keep both, on ${name}: rm /var/lib/dpkg/info/${packageName}.postrm && dpkg --purge ${packageName}`,
        }),
      ]
    if (status === 'install ok installed' && service.name === 'etcd')
      return [
        warningOn(name, {
          message: `the package ${packageName} is installed: its upgrade restarts etcd.service, on all hosts at once if they upgrade unattended`,
          next: [
            `on ${name}: apt-mark hold ${packageName}`,
            // The member may run the package's own binaries.
            ...(areInstalled(cluster, hostState)
              ? []
              : [
                  `or remove it without its scripts, which would stop etcd and delete its data: rm /var/lib/dpkg/info/${packageName}.prerm /var/lib/dpkg/info/${packageName}.postrm && dpkg --purge ${packageName}`,
                ]),
          ],
        }),
      ]
    return []
  })
}

/**
 * Warns if `kubeadm reset` would delete our data or backups. If kubeadm has no configuration of a local etcd, it
 * assumes the usual directory, /var/lib/etcd, and empties it.
 */
export function kubeadmProblems({ paths, backup }: HostCluster, { name }: Node, hostState: ReachedHost): Problem[] {
  if (hostState.hasKubeadm !== true || ![paths.data, paths.wal, backup?.directory].some(isInUsualDirectory)) return []
  return [
    noteOn(name, {
      code: 'kubeadm-deletes-data',
      message: 'kubeadm is installed, and kubeadm reset empties /var/lib/etcd even if etcd is external',
      next: [
        'on this host, always run kubeadm reset with --skip-phases=remove-etcd-member',
        'or set another paths.data in the inventory; up then prints how to move existing data',
      ],
    }),
  ]
}

function isInUsualDirectory(path = ''): boolean {
  return `${path}/`.startsWith('/var/lib/etcd/')
}
