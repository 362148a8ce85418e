import { DeployError, usageError } from '../../../base/errors.ts'
import { refuseForbidden } from '../../../desired/ca-limits.ts'
import { peerPortOf } from '../../../desired/peer-port.ts'
import { refusal, type Problem } from '../../../engine/problem.ts'
import { task } from '../../../engine/task.ts'
import type { Cluster } from '../../../inventory/model.ts'
import type { ObservedState } from '../../../observe/state.ts'
import { hasPeerCa } from '../../../pki/authorities.ts'
import { isSignerOf } from '../../../pki/signer/issuing-ca.ts'
import type { PkiStore } from '../../../pki/store.ts'
import { sharedCaWarnings } from '../../../preflight/signer.ts'
import type { Session } from '../../../session/session.ts'
import { adminName } from '../../../desired/certificate-requests.ts'
import { sharedLeafName } from '../../../desired/certificate-names.ts'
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
  const isApart = hasPeerCa(store.authorities, store.generation)
  const reliesOnIt = isApart && cluster.auth !== undefined && store.peerName !== 'required'
  if (reliesOnIt && signer.for.includes('peer') && peerPortOf(cluster, undefined).admits === 'clients')
    return refusal({
      code: 'peer-port-open',
      message:
        'a separate CA keeps clients away from the peer port now; with one signer for both, they could get around their roles',
      next: "set tls.signer.for: ['server'], or set peer-cert-allowed-cn for all members, and run etcd-deploy up first",
    })
  return sharedCaWarnings(cluster).map((facts) => ({ error: new DeployError(facts), warning: true }))
}

/** Gets the certificates of the next CA before any member restarts, so that a signer that fails or takes weeks leaves nothing half done. */
export async function signAhead({ cluster, emit }: Session, store: PkiStore, observed: ObservedState): Promise<void> {
  const { ca, wanted = [] } = forRotation(cluster, store, observed) ?? {}
  if (ca === undefined || wanted.length === 0) return
  refuseForbidden(wanted, () => ca.certificate)
  const what = 'get the certificates of the signer'
  await task(emit, { id: `t-${what}`, what }, () => store.signing.prepare(wanted, ca))
}

/** Whether certificates of members have expired, and the inventory no longer names their signer. That is as good as an expired CA. */
export function isBeyondRenewal(store: PkiStore, generation: number, nowMs: number): boolean {
  const ca = store.signerCa(generation)
  if (ca === undefined || isSignerOf(store.signing.signer, ca.certificate)) return false
  const members = store.formed?.members?.map(({ name }) => name) ?? []
  return [...members, sharedLeafName, adminName].some((name) =>
    ca.kinds?.some((kind) => (store.leaf(name, kind, generation)?.certificate.notAfter.getTime() ?? Infinity) <= nowMs),
  )
}
