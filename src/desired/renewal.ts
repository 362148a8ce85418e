import type { Cluster } from '#inventory/model.ts'
import type { Certificate } from '#pki/certificate.ts'
import type { LeafKind } from '#pki/leaf.ts'
import { daysLeft, isInLastThird, isRequestDue } from '#pki/reissue.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { isSignedElsewhere } from './signed-certificates.ts'

/** Selects certificates to renew although they are still valid. */
export interface Renewal {
  kinds: ReadonlySet<LeafKind>
  /** Only the certificates of these members. Absent: those of all members and clients. */
  nodes?: ReadonlySet<string>
  /** Only certificates that expire within this number of days. */
  withinDays?: number
  /**
   * Renews only certificates in the last third of their life. The run applies nothing else from the inventory, not even
   * changed names in these certificates.
   */
  lastThird?: true
}

/**
 * Returns true if the renewal covers this certificate. `before` has the serial numbers that existed when the run began,
 * so that no certificate is replaced twice. `now` is the time on the hosts.
 */
export function asksFor(
  renewal: Renewal,
  leaf: StoredLeaf,
  { before, store, now }: { before: ReadonlySet<string>; store: PkiStore; now: Date },
): boolean {
  const { kinds, nodes } = renewal
  if (!kinds.has(leaf.kind) || !before.has(leaf.serial)) return false
  if (nodes !== undefined && (leaf.kind === 'client' || !nodes.has(leaf.name))) return false
  return isExpiring(renewal, leaf, store, now)
}

/** Whether a certificate is old enough for this renewal. */
export function isExpiring(
  { withinDays = Infinity, lastThird }: Renewal,
  { kind, certificate }: { kind: LeafKind; certificate: Certificate },
  store: PkiStore,
  now: Date,
): boolean {
  if (lastThird !== true) return daysLeft(certificate, now) < withinDays
  // Do not renew a certificate that expires with its CA, because the new one would expire at the same time.
  const gains = store.canSign(kind) && certificate.notAfter < store.ca(store.generation, kind).notAfter
  const isByHand = store.signing.isByHand && isSignedElsewhere(store, { kind })
  return gains && (isByHand ? isRequestDue : isInLastThird)(certificate, now)
}

/** The same for the revocation list, which only a renewal of all members renews. */
export function isListExpiring(
  { nodes, withinDays = Infinity, lastThird }: Renewal,
  store: PkiStore,
  { tls }: Cluster,
): boolean {
  if (nodes !== undefined) return false
  const days = (store.crlNextUpdate.getTime() - Date.now()) / 86_400_000
  return lastThird === true ? store.canIssue && days <= tls.leafDays / 3 : days < withinDays
}
