import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { bringBinaries } from '#desired/fetch-binaries.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { hasOwnBinaries } from './steps.ts'

/**
 * Makes sure that the controller has the binaries that `down` would delete, because a restore needs them. Returns true
 * if they must stay on the hosts instead.
 */
export async function lacksBinaries({ cluster, emit, signal }: Session, observed: ObservedState): Promise<boolean> {
  const hosts = reachedHosts(observed).filter(([, on]) => hasOwnBinaries(cluster, on))
  const architectures = new Set(hosts.flatMap(([, on]) => on.architecture ?? []))
  const { etcd, etcdctl, etcdutl, binarySums } = layoutOf(cluster)
  const own = [etcd, etcdctl, etcdutl, binarySums]
  const { binaries, paths, version } = cluster
  // A build from source takes minutes.
  const download = ('kind' in binaries ? [binaries] : Object.values(binaries)).every(({ kind }) => kind !== 'source')
  const brought = await bringBinaries({ cluster, emit, signal, architectures, download }).catch((error: unknown) => {
    if (error instanceof DeployError && !signal.aborted) return error
    throw error
  })
  if (brought !== 'not-at-hand' && !(brought instanceof DeployError)) return false
  emit({
    type: 'warning',
    message: `the binaries stay in ${paths.bin} for a restore, as the controller does not have etcd ${version}${brought === 'not-at-hand' ? '' : `: ${brought.message}`}`,
    next: [`to delete them: ${suggest`exec --sudo -- rm -f ${own}`}`],
  })
  return true
}
