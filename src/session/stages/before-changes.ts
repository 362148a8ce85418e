import type { ObservedState } from '#observe/state.ts'
import type { ClusterProvider } from './etcd-provider.ts'

/** Calls `beforeChanges` once, under the locks and after the preflight. A run with nothing to do never calls it. */
export function callingBeforeChanges(
  provider: ClusterProvider,
  beforeChanges: ((observed: ObservedState) => Promise<void>) | undefined,
): ClusterProvider {
  let called: Promise<void> | undefined
  const prepare: ClusterProvider['prepare'] = async (observed, preparation) => {
    if (preparation.purpose === 'apply') await (called ??= beforeChanges?.(observed))
    return provider.prepare(observed, preparation)
  }
  return { ...provider, prepare }
}
