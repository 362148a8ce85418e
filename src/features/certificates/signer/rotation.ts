import { usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refuseForbidden } from '#desired/ca-limits.ts'
import { sharedLeafName } from '#desired/certificate-names.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { peerPortOf } from '#desired/peer-port.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { task } from '#engine/task.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import { hasPeerCa } from '#pki/authorities.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import type { PkiStore } from '#pki/store.ts'
import { sharedCaProblems } from '#preflight/certificates/signer.ts'
import type { Session } from '#session/session.ts'
import { forRotation } from './wanted.ts'

export function refuseImportBesideSigner({ pki }: Cluster): void {
  if (pki.signer === undefined) return
  throw usageError(
    'the inventory sets tls.signer, so its CA signs the certificates, not an imported one',
    'remove tls.signer to use an imported CA',
  )
}

/** The reasons against a new rotation to the inventory's signer, and its warnings. */
export function checkMoveToSigner(cluster: Cluster, store: PkiStore): Problem[] {
  const { signer } = cluster.pki
  if (signer === undefined || store.next !== undefined) return []
  const hasSeparatePeerCa = hasPeerCa(store.authorities, store.generation)
  // etcd checks no roles at the peer port. Unless members require their reserved common name there, only the separate
  // CA keeps clients out.
  const reliesOnPeerCa = hasSeparatePeerCa && cluster.auth !== undefined && store.peerName !== 'required'
  if (reliesOnPeerCa && signer.for.includes('peer') && peerPortOf(cluster, undefined).admits === 'clients')
    return refusal({
      code: 'peer-port-open',
      message:
        'a separate CA keeps clients away from the peer port now; with one signer for both, they could get around their roles',
      next: `set tls.signer.for: ['server'], or set peer-cert-allowed-cn for all members, and run ${suggest`up`} first`,
    })
  return sharedCaProblems(cluster)
}

/**
 * Gets the certificates of the next CA before any member restarts. If the signer fails or takes weeks, the cluster is
 * then not left half changed.
 */
export async function signAhead({ cluster, emit }: Session, store: PkiStore, observed: ObservedState): Promise<void> {
  const { ca, wanted = [] } = forRotation(cluster, store, observed) ?? {}
  if (ca === undefined || wanted.length === 0) return
  refuseForbidden(wanted, () => ca.certificate)
  const what = 'get the certificates of the signer'
  await task(emit, { id: `t-${what}`, what }, () => store.signing.prepare(wanted, ca))
}

/**
 * Returns when the first member certificate expires, if the inventory no longer names its signer. This has the same
 * effect as the expiry of the CA.
 */
export function endOfFormerSigner(store: PkiStore, generation: number): Date | undefined {
  const ca = store.signerCa(generation)
  if (ca === undefined || isSignerOf(store.signing.signer, ca.certificate)) return undefined
  // `formed` is the record of the current cluster.
  const members = store.records.formed?.members?.map(({ name }) => name) ?? []
  return [...members, sharedLeafName, adminName]
    .flatMap((name) => (ca.kinds ?? []).flatMap((kind) => store.leaf(name, kind, generation)?.certificate ?? []))
    .map(({ notAfter }) => notAfter)
    .toSorted((one, other) => one.getTime() - other.getTime())[0]
}

/**
 * Warns at a pause that the old signer's certificates can no longer be renewed, as they may expire before the user
 * continues.
 */
export function warnOfFormerSigner({ emit }: Session, store: PkiStore, next: string): void {
  const end = endOfFormerSigner(store, store.generation)
  if (end === undefined) return
  emit({
    type: 'warning',
    message: 'the present certificates cannot be renewed, as the inventory no longer names their signer',
    next: [`continue before the first one expires, at ${end.toISOString()}: ${next}`],
  })
}
