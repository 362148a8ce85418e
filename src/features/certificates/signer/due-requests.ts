import { refuseForbidden } from '#desired/ca-limits.ts'
import type { NamedRequest } from '#desired/certificate-requests.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { isOfNodes, type Renewal } from '#desired/renewal.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { isRequestDue } from '#pki/reissue.ts'
import { differsFromSigner } from '#pki/signer/differs.ts'
import type { SignerCa } from '#pki/signer/signing.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { allSignedBy, forRotation } from './wanted.ts'

/**
 * For an external CA (`tls.signer`) at which a person gets certificates signed. Stores a signing request in `pki/` for
 * each certificate that is missing, revoked, differs from the inventory or expires soon. If the cluster must first
 * rotate to that CA, requests the certificates for the rotation instead.
 */
export async function requestAllDue(session: Session, store: PkiStore, observed: ObservedState): Promise<void> {
  const { cluster, state, emit } = session
  const ca = store.signerCa()
  // `store.next` is set while a CA rotation is unfinished.
  const needsRotation = store.next !== undefined || differsFromSigner(store)
  const rotation = needsRotation ? forRotation(cluster, store, observed) : undefined
  if (rotation !== undefined) return request(store, rotation.wanted, rotation.ca)
  if (ca === undefined) return
  const pki = new ClusterPki({ cluster, state, emit, replacesRevoked: true })
  const due = [...pki.certificates.due(store, observed), ...pki.certificates.outdated(store, observed)]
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
  // Leave out clients that are not in the inventory, as they may no longer exist. `status` reports those.
  const wanted = allSignedBy(ca, cluster, store, observed)
    .filter((each) => !isUsersClient(each) || Object.hasOwn(cluster.tls.clients, each.name))
    .filter(
      (each) => kinds.has(each.kind) && (nodes === undefined || isOfNodes(each, nodes)) && isExpiring(store, each),
    )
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
