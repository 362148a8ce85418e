import { layoutOf } from '#deployed/layout.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import { errorOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import type { ReachedHost } from '#observe/state.ts'

/** With `binaries.installed`, etcd-deploy pushes no binaries, so a member without them would fail at its next start. */
export function missingBinaries(cluster: Cluster, { name }: Node, hostState: ReachedHost): Problem[] {
  if (!areInstalled(cluster, hostState)) return []
  const layout = layoutOf(cluster)
  const missing = [layout.etcd, layout.etcdctl].filter((path) => !hostState.files.has(path))
  if (missing.length === 0) return []
  return [
    errorOn(name, {
      message: `${missing.join(' and ')} ${missing.length === 1 ? 'does' : 'do'} not exist, but the inventory sets binaries.installed`,
      tried: `look for the programs of etcd ${cluster.version}`,
      next: [
        `install etcd ${cluster.version} there; Debian has etcdctl in the package etcd-client`,
        'or delete binaries.installed from the inventory: then up installs etcd',
      ],
    }),
  ]
}
