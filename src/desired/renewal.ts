import type { Cluster } from '#inventory/model.ts'
import type { LeafKind } from '#pki/leaf.ts'
import { holderName, isUsersClient } from '#pki/own-client.ts'
import { daysLeft, isInLastThird, isRequestDue, isShorterThan } from '#pki/reissue.ts'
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
   * Renews only certificates that are old: see `isOld`. The run applies nothing else from the inventory, not even
   * changed names in these certificates.
   */
  lastThird?: true
}

/** A certificate, and the number of days that its successor would get. */
export interface RenewableLeaf extends Pick<StoredLeaf, 'kind' | 'certificate' | 'adopted'> {
  days: number
}

/**
 * Returns true if the renewal covers this certificate. `before` has the serial numbers that existed when the run began,
 * so that no certificate is replaced twice. `now` is the time on the hosts.
 */
export function isSelectedForRenewal(
  renewal: Renewal,
  leaf: StoredLeaf & RenewableLeaf,
  { before, store, now }: { before: ReadonlySet<string>; store: PkiStore; now: Date },
): boolean {
  const { kinds, nodes } = renewal
  if (!kinds.has(leaf.kind) || !before.has(leaf.serial)) return false
  if (nodes !== undefined && !isOfNodes(leaf, nodes)) return false
  return isExpiring(renewal, leaf, store, now)
}

/** Whether only the host of one of these nodes has this certificate. */
export function isOfNodes(leaf: Pick<StoredLeaf, 'name' | 'kind'>, nodes: ReadonlySet<string>): boolean {
  return !isUsersClient(leaf) && nodes.has(holderName(leaf))
}

/** Whether a certificate is old enough for this renewal. */
export function isExpiring(
  { withinDays = Infinity, lastThird }: Renewal,
  leaf: RenewableLeaf,
  store: PkiStore,
  now: Date,
): boolean {
  return lastThird === true ? isOld(leaf, store, now) : daysLeft(leaf.certificate, now) < withinDays
}

/**
 * Whether `up` and `maintain` renew a certificate: it is in the last third of its life, or a new one would get a longer
 * life. An adopted certificate stays until its last third, because `adopt` promises to leave nothing for `up` to change.
 */
export function isOld(leaf: RenewableLeaf, store: PkiStore, now: Date): boolean {
  if (leaf.adopted !== true && isTooShort(leaf, store)) return true
  // If a person signs the certificates at an external CA, another deadline applies.
  const isByHand = store.signing.isByHand && isSignedElsewhere(store, leaf)
  return canExtend(leaf, store) && (isByHand ? isRequestDue : isInLastThird)(leaf.certificate, now)
}

/**
 * Whether a new certificate would get a longer lifetime. Always false for an external signer, which may grant less than
 * is requested.
 */
export function isTooShort(leaf: RenewableLeaf, store: PkiStore): boolean {
  return isShorterThan(leaf.certificate, leaf.days) && !isSignedElsewhere(store, leaf) && canExtend(leaf, store)
}

/** A certificate that expires with its CA is not renewed, because the new one would expire at the same time. */
function canExtend({ kind, certificate }: RenewableLeaf, store: PkiStore): boolean {
  return store.canSign(kind) && certificate.notAfter < store.ca(store.generation, kind).notAfter
}

/** Whether the revocation list is old enough for this renewal. Only a renewal of all members renews it. */
export function isListExpiring(
  { nodes, withinDays = Infinity, lastThird }: Renewal,
  store: PkiStore,
  cluster: Cluster,
): boolean {
  if (nodes !== undefined) return false
  return lastThird === true ? isListOld(store, cluster) : listDaysLeft(store) < withinDays
}

/** Whether the revocation list has at most a third of a certificate's lifetime left, and a new one can be signed. */
export function isListOld(store: PkiStore, { tls }: Cluster): boolean {
  return store.canIssue && listDaysLeft(store) <= tls.leafDays / 3
}

function listDaysLeft(store: PkiStore): number {
  return (store.crlNextUpdate.getTime() - Date.now()) / 86_400_000
}
