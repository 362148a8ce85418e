import { lacksTokenKey } from '#features/auth/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { KeyPair } from '#pki/ca.ts'
import type { PkiStore } from '#pki/store.ts'
import { providedKeyOf } from '#pki/takeback/generations.ts'
import { laterCluster } from '#preflight/certificates/later-cluster.ts'
import { checkPkiCurrent } from '#preflight/certificates/pki-current.ts'

/**
 * Whether `pki/` lacks something that the hosts of a bootstrapped cluster have, or a CA key that the user has named.
 */
export async function needsTakeback(
  cluster: Cluster,
  observed: ObservedState,
  store: PkiStore | undefined,
  userCas: readonly KeyPair[],
): Promise<boolean> {
  if (reachedHosts(observed).every(([, { formed }]) => formed === undefined)) return false
  if (store === undefined || store.records.isTakingBack) return true
  return (
    store.authorities.some(
      ({ generation, hasNoKey, certificate }) =>
        hasNoKey === true && store.trusted.includes(generation) && providedKeyOf(certificate, userCas) !== undefined,
    ) ||
    laterCluster(cluster, observed, store) !== undefined ||
    lacksTokenKey(cluster, store, observed) ||
    (await checkPkiCurrent(cluster, observed, store)).length > 0
  )
}
