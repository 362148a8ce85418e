import { layoutOf } from '#deployed/layout.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { proofsIn, replacementProof } from '#pki/replacement-proof.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * The proofs that the member on `host` shows, so that members of replaced clusters do not start. `token` is that of the
 * present cluster, whose members must start whatever a host shows.
 *
 * `pki/` knows a replaced cluster only from the point of no return on, so a restore that is aborted shows no proof. A
 * proof that a host shows is kept, because `pki/` may have forgotten that cluster, or have been rebuilt. The host's own
 * come before those of the others, so that the limit drops those first.
 */
export function desiredProofs(
  cluster: Cluster,
  host: NodeName,
  { store, observed, token }: { store: PkiStore | undefined; observed: ObservedState; token: string },
): string[] {
  const proofs = new Set([
    ...(store?.records.replacementProofs ?? []),
    ...proofsOn(cluster, reached(observed, host)),
    ...proofsOnHosts(cluster, observed),
  ])
  proofs.delete(replacementProof(token))
  return [...proofs].slice(0, maxProofs)
}

/** The proofs that the reached hosts show now. */
export function proofsOnHosts(cluster: Cluster, observed: ObservedState): string[] {
  return [...new Set(reachedHosts(observed).flatMap(([, hostState]) => proofsOn(cluster, hostState)))]
}

/** They travel in each handshake between members, so the oldest are dropped. */
const maxProofs = 32

function proofsOn(cluster: Cluster, hostState: ReachedHost | undefined): string[] {
  const chain = hostState === undefined ? [] : certificatesInHostFile(hostState, layoutOf(cluster).peerCert)
  return proofsIn(chain).slice(0, maxProofs)
}
