import type { Preparing } from '#desired/additions.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { storedState } from './stored.ts'

/** Records a bootstrap before any member starts, so that an interrupted `up` still enables authentication later. */
export async function noteNewCluster({ store, formation, mayWrite, isRestore }: Preparing): Promise<void> {
  if (store === undefined || !mayWrite || formation.kind !== 'bootstrap' || isRestore) return
  if (storedState.read(store)?.newCluster !== formation.token)
    await storedState.write(store, { newCluster: formation.token })
}

/** Whether this cluster was created by an `up` that has not turned authentication on yet. */
export function isNewCluster(store: PkiStore | undefined, observed: ObservedState): boolean {
  const token = storedState.read(store)?.newCluster
  return token !== undefined && token === clusterToken(store, observed)
}

/** Removes the mark of a new cluster, so that from now on only `auth enable` turns authentication on. */
export async function forgetNewCluster(store: PkiStore | undefined): Promise<void> {
  const { newCluster, ...rest } = storedState.read(store) ?? {}
  if (store !== undefined && newCluster !== undefined) await storedState.write(store, rest)
}

/** The token with which the cluster was bootstrapped. Undefined if there is no cluster yet. */
export function clusterToken(store: PkiStore | undefined, observed: ObservedState): string | undefined {
  return (
    store?.records.formed?.token ??
    reachedHosts(observed).find(([, hostState]) => hostState.formed !== undefined)?.[1].formed?.token
  )
}
