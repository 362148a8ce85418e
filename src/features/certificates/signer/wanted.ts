import { allowedRequest } from '#desired/ca-limits.ts'
import { leafRequests, type NamedRequest } from '#desired/certificate-requests.ts'
import { clientRequest } from '#desired/client-certificate.ts'
import { issueTimes } from '#desired/issue-times.ts'
import { withPeerName } from '#desired/peer-port.ts'
import { isClientRevoked, usableClients } from '#desired/revoked-clients.ts'
import { narrowedRequest } from '#desired/signed-certificates.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { newestClientLeaf } from '#pki/client-files.ts'
import type { IssueTimes } from '#pki/leaf.ts'
import { issuingCaOf } from '#pki/signer/issuing-ca.ts'
import type { SignerCa } from '#pki/signer/signing.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * Describes every certificate that the cluster needs from this external CA (`tls.signer`), including those of clients
 * that are not in the inventory, but were made with `certs issue`.
 */
export function allSignedBy(
  ca: SignerCa,
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
): (NamedRequest & IssueTimes)[] {
  const times = issueTimes(observed, Date.now(), cluster.tls.leafDays)
  // Peer certificates get the common name that is reserved for members, if the cluster uses it. Optional names such as
  // localhost are dropped if the CA forbids them (`allowedRequest`), or the inventory says so (`narrowedRequest`).
  const named = leafRequests(cluster, new Map(reachedHosts(observed)))
    .filter((request) => !isClientRevoked(store, request))
    .map((request) => allowedRequest(withPeerName(request, cluster, store.peerName), ca.certificate))
    .map((request) => ({ ...narrowedRequest(request, cluster), ...times }))
  const others = usableClients(store)
    .filter((name) => !Object.hasOwn(cluster.tls.clients, name))
    .map((name) => clientRequest(cluster, name, {}, { before: newestClientLeaf(store, name)?.certificate, ...times }))
  return [...named, ...others].filter(({ kind }) => ca.kinds?.includes(kind) === true)
}

/** The certificates that a rotation to the inventory's signer still lacks. Undefined without a signer. */
export function forRotation(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
): { ca: SignerCa; wanted: NamedRequest[] } | undefined {
  const { signer } = cluster.pki
  const { next } = store
  const planned = signer && { certificate: issuingCaOf(signer).certificate, kinds: signer.for }
  // Once a rotation has begun, `next` is the generation of its new CA in `pki/`. Before that, the inventory names it.
  const ca = next === undefined ? planned : store.signerCa(next)
  if (ca === undefined) return undefined
  const all = allSignedBy(ca, cluster, store, observed)
  return {
    ca,
    wanted: all.filter(({ name, kind }) => next === undefined || store.leaf(name, kind, next) === undefined),
  }
}
