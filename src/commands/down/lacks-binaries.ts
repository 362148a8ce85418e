import { bringBinaries } from '../../desired/fetch-binaries.ts'
import { DeployError } from '../../errors.ts'
import { reachedHosts, type ObservedState } from '../../observe/state.ts'
import type { Session } from '../../session/session.ts'
import { hasOwnBinaries } from '../../steps/uninstall.ts'

/** Gets the binaries that `down` would delete to the controller, as a restore needs them. Returns true if they must stay on the hosts instead. */
export async function lacksBinaries({ cluster, emit, signal }: Session, seen: ObservedState): Promise<boolean> {
  const hosts = reachedHosts(seen).filter(([, on]) => hasOwnBinaries(cluster, on))
  const architectures = new Set(hosts.flatMap(([, on]) => on.architecture ?? []))
  try {
    await bringBinaries({ cluster, emit, signal, architectures, download: true })
    return false
  } catch (error) {
    if (!(error instanceof DeployError) || signal.aborted) throw error
    emit({
      type: 'warning',
      message: `the binaries stay in ${cluster.paths.bin} for a restore, as the controller cannot get etcd ${cluster.version} again: ${error.message}`,
      next: [...error.next, 'to delete them afterwards, run etcd-deploy down again'],
    })
    return true
  }
}
