import { layoutOf } from '#deployed/layout.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from './state.ts'

/**
 * Whether short-lived certificates are normal in this cluster, because `maintain` renews them or a signer decides their
 * lifetime. Warnings then come at a share of the lifetime, and not always 30 days before expiry.
 */
export function followsLifetime({ cluster, observed }: { cluster: Cluster; observed: ObservedState }): boolean {
  if (cluster.isMaintained === true || cluster.pki.signer !== undefined) return true
  const { maintained } = layoutOf(cluster)
  return reachedHosts(observed).some(([, { files }]) => files.has(maintained))
}
