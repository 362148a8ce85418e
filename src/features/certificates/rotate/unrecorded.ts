import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { certificatesOnDisk } from '#observe/member-certificates.ts'
import { reachedHosts } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StatusFacts, StatusWarning } from '#session/status-section.ts'

/** The record of a rotation ends with its cluster, but `pki/` gives both CAs to the next one. */
export function unrecordedRotation(): Pick<StatusWarning, 'code' | 'message' | 'next'> {
  return {
    code: 'rotation-unrecorded',
    message: 'members trust an old and a new CA, but the record of this rotation is gone, as after a restore',
    next: [`record it again, then continue or cancel it: ${suggest`rotate-certs --ca`}`],
  }
}

/** The adoption of a CA without its key adds a second CA too, but leaves the rotation for later. */
export function hasBegunRotation(store: PkiStore): boolean {
  return store.next !== undefined && store.canIssue
}

/** The hosts decide, because an old copy of `pki/` may be from a rotation that has ended. */
export function unrecordedWarnings(facts: StatusFacts, store: PkiStore | undefined): StatusWarning[] {
  const hosts = reachedHosts(facts.observed)
  if (store === undefined || !hasBegunRotation(store) || hosts.some(([, on]) => on.operation !== undefined)) return []
  const trustsBoth = hosts.some(([name]) => {
    const trusted = certificatesOnDisk(facts, name, layoutOf(facts.cluster).peerCa).map((ca) => ca.fingerprint)
    return store.trusted.every((generation) => trusted.includes(store.ca(generation, 'peer').fingerprint))
  })
  return trustsBoth ? [{ host: undefined, ...unrecordedRotation(), severity: 'attention' }] : []
}
