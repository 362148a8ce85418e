import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { fetchBinaries } from '#desired/fetch-binaries.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { hasManagedBinaries } from './steps.ts'

/**
 * Makes sure that the controller has the binaries that `down` would delete, because a restore needs them. Returns true
 * if they must stay on the hosts instead.
 */
export async function lacksBinaries({ cluster, emit, signal }: Session, observed: ObservedState): Promise<boolean> {
  const hosts = reachedHosts(observed).filter(([, hostState]) => hasManagedBinaries(cluster, hostState))
  const architectures = new Set(hosts.flatMap(([, hostState]) => hostState.architecture ?? []))
  const { etcd, etcdctl, etcdutl, binarySums } = layoutOf(cluster)
  const binaryPaths = [etcd, etcdctl, etcdutl, binarySums]
  const { binaries, paths, version } = cluster
  // If the binaries are built from source, use only what is at hand, as a build takes minutes.
  const download = ('kind' in binaries ? [binaries] : Object.values(binaries)).every(({ kind }) => kind !== 'source')
  const fetched = await fetchBinaries({ cluster, emit, signal, architectures, download }).catch((error: unknown) => {
    if (error instanceof DeployError && !signal.aborted) return error
    throw error
  })
  if (fetched !== 'not-at-hand' && !(fetched instanceof DeployError)) return false
  emit({
    type: 'warning',
    message: `the binaries stay in ${paths.bin} for a restore, as the controller does not have etcd ${version}${fetched === 'not-at-hand' ? '' : `: ${fetched.message}`}`,
    next: [`to delete them: ${suggest`exec --sudo -- rm -f ${binaryPaths}`}`],
  })
  return true
}
