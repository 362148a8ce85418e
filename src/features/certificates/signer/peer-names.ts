import { withPeerName } from '#desired/peer-port.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { allSignedBy } from './wanted.ts'

/**
 * Gets the peer certificates with the reserved name from a signer, before `pki/` records that members need that name.
 * Once it does, every command would wait for these certificates, even a restore.
 */
export async function signPeerNames(cluster: Cluster, store: PkiStore, observed: ObservedState): Promise<void> {
  const ca = store.signerCa()
  if (ca === undefined || store.peerName !== undefined) return
  const peers = allSignedBy(ca, cluster, store, observed).filter(({ kind }) => kind === 'peer')
  await store.signAhead(peers.map((request) => ({ ...request, ...withPeerName(request, cluster, 'issued') })))
}
