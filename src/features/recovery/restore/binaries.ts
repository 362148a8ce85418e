import { DeployError } from '#base/errors.ts'
import { fetchBinaries, type BinariesNeeded, type BinariesToPush } from '#desired/fetch-binaries.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { hasVerifiedBinaries } from '#steps/binaries.ts'

/** Fetches the binaries to the controller. If their source fails, it is enough that every host already has them. */
export async function binariesForRestore(
  context: Pick<BinariesNeeded, 'cluster' | 'emit' | 'signal'>,
  observed: ObservedState,
): Promise<BinariesToPush | 'not-at-hand'> {
  const { cluster, emit, signal } = context
  const hosts = reachedHosts(observed)
  const architectures = new Set(hosts.flatMap(([, hostState]) => hostState.architecture ?? []))
  try {
    return await fetchBinaries({ cluster, emit, signal, architectures, download: true })
  } catch (error) {
    const isEnough = hosts.every(([, hostState]) => hasVerifiedBinaries(cluster, hostState))
    if (!(error instanceof DeployError) || signal.aborted || !isEnough) throw error
    emit({
      type: 'warning',
      message: `the controller cannot get etcd ${cluster.version}, so the binaries on the hosts are used: ${error.message}`,
      next: error.next,
    })
    return new Map()
  }
}
