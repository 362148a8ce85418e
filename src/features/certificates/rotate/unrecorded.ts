import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { certificatesOnDisk } from '#observe/member-certificates.ts'
import { reachedHosts } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StatusFacts, StatusWarning } from '#session/status-section.ts'

/**
 * The warning for a rotation without its record. `down` or a restore deletes the record, but `pki/` gives both CAs to
 * the next cluster.
 */
export function unrecordedRotation(): Pick<StatusWarning, 'code' | 'message' | 'next'> {
  return {
    code: 'rotation-unrecorded',
    message: 'members trust an old and a new CA, but the record of this rotation is gone, as after a restore',
    next: [`record it again, then continue or cancel it: ${suggest`rotate-certs --ca`}`],
  }
}

/**
 * Whether a rotation has begun. A second CA alone does not show that, as adopting a CA without its key adds one too.
 */
export function hasBegunRotation(store: PkiStore): boolean {
  return store.next !== undefined && store.canIssue
}

/**
 * Warns of a rotation without a record, but only if a host trusts both CAs. `pki/` alone may be an old copy from a
 * finished rotation.
 */
export function unrecordedWarnings(facts: StatusFacts, store: PkiStore | undefined): StatusWarning[] {
  const hosts = reachedHosts(facts.observed)
  if (
    store === undefined ||
    !hasBegunRotation(store) ||
    hosts.some(([, hostState]) => hostState.operation !== undefined)
  )
    return []
  const trustsBoth = hosts.some(([name]) => {
    const trusted = certificatesOnDisk(facts, name, layoutOf(facts.cluster).peerCa).map((ca) => ca.fingerprint)
    return store.trusted.every((generation) => trusted.includes(store.ca(generation, 'peer').fingerprint))
  })
  return trustsBoth ? [{ host: undefined, ...unrecordedRotation(), severity: 'attention' }] : []
}
