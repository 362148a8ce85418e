import { refuseForbidden } from '#desired/ca-limits.ts'
import { adminName, type NamedRequest } from '#desired/certificate-requests.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import type { Renewal } from '#desired/renewal.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import { isRequestDue } from '#pki/reissue.ts'
import { differsFromSigner } from '#pki/signer/differs.ts'
import type { SignerCa } from '#pki/signer/signing.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { allSignedBy, forRotation } from './wanted.ts'

/**
 * Stores a request for each certificate that is missing, differs from the inventory, expires soon, or is needed for a
 * rotation to the signer.
 */
export async function requestAllDue(session: Session, store: PkiStore, observed: ObservedState): Promise<void> {
  const { cluster, state, emit } = session
  const ca = store.signerCa()
  const moves = store.next !== undefined || differsFromSigner(store)
  const rotation = moves ? forRotation(cluster, store, observed) : undefined
  if (rotation !== undefined) return request(store, rotation.wanted, rotation.ca)
  if (ca === undefined) return
  const pki = new ClusterPki({ cluster, state, emit, replacesRevoked: true })
  const due = [...pki.due(store, observed), ...pki.outdated(store, observed)]
  const wanted = allSignedBy(ca, cluster, store, observed).filter(
    (each) => isExpiring(store, each) || due.some(({ name, kind }) => name === each.name && kind === each.kind),
  )
  await request(store, wanted, ca)
}

/**
 * Ends a nightly renewal, which does not wait for a person to sign. Requests the certificates that expire soon, and
 * throws if a request has no answer yet.
 */
export async function requestExpiring(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
  { kinds, nodes }: Renewal,
): Promise<void> {
  const ca = store.signerCa()
  if (ca === undefined || store.next !== undefined || differsFromSigner(store)) return
  // `status` reports clients outside the inventory, which may be gone.
  const wanted = allSignedBy(ca, cluster, store, observed)
    .filter(({ name, kind }) => kind !== 'client' || name === adminName || Object.hasOwn(cluster.tls.clients, name))
    .filter((each) => kinds.has(each.kind) && nodes?.has(each.name) !== false && isExpiring(store, each))
  await store.signing.prepare(wanted, ca)
}

function isExpiring(store: PkiStore, { name, kind }: NamedRequest): boolean {
  const leaf = store.leaf(name, kind)
  return leaf !== undefined && isRequestDue(leaf.certificate, new Date())
}

async function request(store: PkiStore, wanted: readonly NamedRequest[], ca: SignerCa): Promise<void> {
  refuseForbidden(wanted, () => ca.certificate)
  await store.signing.request(wanted, ca)
}
