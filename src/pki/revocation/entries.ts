import { authorityFor } from '../authorities.ts'
import { isSameCa, signedBy } from '../certificate.ts'
import type { Contents, StoredCa } from '../contents.ts'
import { loadLeaf } from '../files.ts'
import type { IssuedLeaf, Revocation, State } from '../state.ts'

/** An expired certificate stays in the list for this long, so that a member whose clock is behind still rejects it. */
const clockMarginMs = 30 * 86_400_000

/**
 * Returns the revocations of `state` that the list needs, as etcd reads all of it at each connection. Members reject
 * the other certificates anyway: they have expired, or their CA is retired. An unknown certificate always stays.
 */
export function neededEntries(folder: string, before: Contents, state: State, now: Date): Revocation[] {
  const { authorities } = before
  const leaves = new Map(state.leaves.map((leaf) => [leaf.serial, leaf]))
  const alreadyRevoked = new Set(before.state.revoked.map(({ serial }) => serial))
  const retired = authorities.filter((ca) => isRetired(ca, authorities, state))
  const dropExpiredBeforeMs = Math.min(now.getTime(), reachedByHostsMs(before, state)) - clockMarginMs
  return state.revoked.filter(({ serial }) => {
    const leaf = leaves.get(serial)
    if (leaf === undefined) return true
    // A retired CA is one that no running member trusts. A certificate that another tool has issued (`adopted`) stays
    // in the list even then.
    if (retired.some((ca) => ca === authorityFor(authorities, leaf.ca, leaf.kind)) && leaf.adopted !== true)
      return false
    // An expired certificate may still have connections, so the hosts must learn of its revocation once.
    return !alreadyRevoked.has(serial) || expiryMs(folder, leaf) > dropExpiredBeforeMs
  })
}

/** Records that no running member trusts other CAs than those of `pki/`. Returns undefined if nothing changes. */
export function withRetiredCas(state: State): State | undefined {
  const generations = new Set(state.authorities.map(({ generation }) => generation))
  const retiredCas = [...generations].filter((generation) => !state.ca.trusted.includes(generation))
  return retiredCas.join() === (state.retiredCas ?? []).join() ? undefined : { ...state, retiredCas }
}

/** Returns the state without the retired CAs that are trusted again, or undefined if there are none. */
export function withRetrustedCas(state: State): State | undefined {
  const { retiredCas = [], ca } = state
  const stay = retiredCas.filter((generation) => !ca.trusted.includes(generation))
  return stay.length === retiredCas.length ? undefined : { ...state, retiredCas: stay }
}

/**
 * Whether the certificates of this CA can never be accepted again. Those of a signer or an intermediate CA can, through
 * another generation or their root.
 */
function isRetired(ca: StoredCa, all: readonly StoredCa[], { retiredCas = [] }: State): boolean {
  const { generation, certificate, isSigner } = ca
  if (!retiredCas.includes(generation) || isSigner === true || !signedBy(certificate, certificate)) return false
  return all.every((other) => retiredCas.includes(other.generation) || !isSameCa(other.certificate, certificate))
}

/**
 * A time that all hosts are known to have reached, as the controller's clock may be far ahead. The start of a member's
 * certificate is such a time.
 */
function reachedByHostsMs({ leaves }: Contents, { hostsTime }: State): number {
  const ofMembers = [...leaves.values()].filter(({ kind }) => kind !== 'client')
  const startsMs = ofMembers.map(({ certificate }) => certificate.notBefore.getTime())
  return Math.max(hostsTime === undefined ? 0 : Date.parse(hostsTime), ...startsMs)
}

function expiryMs(folder: string, leaf: IssuedLeaf): number {
  try {
    return loadLeaf(folder, leaf).certificate.notAfter.getTime()
  } catch {
    // A lost file must not prevent a revocation.
    return Infinity
  }
}
