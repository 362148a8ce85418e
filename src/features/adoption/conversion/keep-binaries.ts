import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { managedHeader } from '#deployed/service/unit.ts'
import { fetchBinaries } from '#desired/fetch-binaries.ts'
import { editInventoryFile } from '#editing/edit.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'

/**
 * Makes sure that the programs of etcd are available when etcd-deploy takes the members over from another tool.
 * Normally their release is downloaded. If that fails, the programs that run now are copied to `paths.bin` on each
 * host, and the inventory gets `binaries.installed`. Returns the session with the resulting inventory.
 */
export async function keepBinaries(
  session: Session,
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>,
  observed: ObservedState,
): Promise<Session> {
  const { cluster, emit, signal } = session
  const { bin } = cluster.paths
  // The inventory has `binaries.installed` already, for example from an earlier run.
  if ('kind' in cluster.binaries && cluster.binaries.kind === 'installed') {
    await copyPrograms(session, etcds)
    return session
  }
  const architectures = new Set(reachedHosts(observed).flatMap(([, hostState]) => hostState.architecture ?? []))
  try {
    await fetchBinaries({ cluster, architectures, download: true, emit, signal })
    return session
  } catch (error) {
    const allHaveEtcdctl = [...etcds.values()].every(({ etcdctl }) => etcdctl !== undefined)
    // A source that the user has set must be corrected, not replaced.
    const isOfficial = 'kind' in cluster.binaries && cluster.binaries.kind === 'official'
    if (signal.aborted || !(error instanceof DeployError) || !allHaveEtcdctl || !isOfficial) throw error
    emit({ type: 'warning', message: `${error.message}; the programs that run now are copied to ${bin} on each host` })
    // The edit may be refused, so it comes before any host is changed.
    await editInventoryFile(session, [{ path: ['binaries', 'installed'], to: bin }])
    await copyPrograms(session, etcds)
    return { ...session, cluster: { ...cluster, binaries: { kind: 'installed', path: bin } } }
  }
}

async function copyPrograms(
  { cluster, connections, signal }: Session,
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>,
): Promise<void> {
  const { bin } = cluster.paths
  await Promise.all(
    [...etcds].map(async ([name, { pid, etcdctl = '' }]) => {
      const options = { what: 'copy the programs of etcd', signal, timeoutMs: 120_000 }
      const script = {
        text: copyBinaries,
        args: [pid, etcdctl, bin, layoutOf(cluster).binarySums, managedHeader(cluster)],
        changes: true,
      }
      const { code, stderr } = await runScript(hostOf(connections, name), script, options)
      if (code === 0) return
      throw new DeployError({
        host: name,
        message: `the programs of etcd could not be copied to ${bin}`,
        answered: stderr,
      })
    }),
  )
}

const copyBinaries = shellFile(import.meta.url, './copy-binaries.sh')
