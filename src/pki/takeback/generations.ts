import type { Secret } from '#base/secret.ts'
import type { Signer } from '#inventory/model.ts'
import { authorityFor, leafKinds } from '../authorities.ts'
import type { KeyPair } from '../ca.ts'
import { isSameCa, type Certificate } from '../certificate.ts'
import type { StoredCa } from '../contents.ts'
import type { LeafKind } from '../leaf.ts'
import { isSignerOf } from '../signer/issuing-ca.ts'
import type { PkiStore } from '../store.ts'

/**
 * The CAs of one generation that hosts trust, by the kind of certificate that each signs. Each CA rotation begins a new
 * generation. This file compares them with `pki/`, the controller's directory of keys, when that is rebuilt from the
 * hosts.
 */
export type TrustedCas = Readonly<Record<LeafKind, Certificate>>

/** The ways in which a controller can sign with a CA: a stored key, a key from the user, or an external `signer`. */
export interface KeySources {
  /** The CAs in `pki/`. */
  authorities: readonly StoredCa[]
  /** The CAs that the user has named with their keys. */
  given: readonly KeyPair[]
  signer: Signer | undefined
}

/** Returns the number of this generation in `pki/`, or undefined if `pki/` lacks it. */
export function storedGeneration(cas: TrustedCas, authorities: readonly StoredCa[]): number | undefined {
  return authorities.findLast(({ generation }) =>
    leafKinds.every((kind) => {
      const stored = authorityFor(authorities, generation, kind)
      return stored !== undefined && isSameCa(stored.certificate, cas[kind])
    }),
  )?.generation
}

/**
 * A takeback rebuilds a lost `pki/` from the hosts, and may create a new CA. If it was interrupted, this adds that CA
 * to the generations of the hosts, which may not have got it yet.
 */
export function withPendingCa(generations: readonly TrustedCas[], store: PkiStore | undefined): readonly TrustedCas[] {
  const next = store?.records.isTakingBack === true ? store.next : undefined
  if (store === undefined || next === undefined) return generations
  if (generations.some((cas) => storedGeneration(cas, store.authorities) === next)) return generations
  return [
    ...generations,
    { server: store.ca(next, 'server'), peer: store.ca(next, 'peer'), client: store.ca(next, 'client') },
  ]
}

/**
 * The CAs of this generation with which the controller cannot sign: the user has provided no key, and `pki/` records
 * the key as lost. If `pki/` lacks the generation, only the external signer's CA needs no key.
 */
export function casWithoutKey(cas: TrustedCas, { authorities, given, signer }: KeySources): Certificate[] {
  const generation = storedGeneration(cas, authorities)
  const lacking = leafKinds.filter((kind) => {
    if (providedKeyOf(cas[kind], given) !== undefined) return false
    return generation === undefined
      ? !isSignerOf(signer, cas[kind])
      : authorityFor(authorities, generation, kind)?.hasNoKey === true
  })
  return [...new Map(lacking.map((kind) => [cas[kind].fingerprint, cas[kind]])).values()]
}

export function providedKeyOf(ca: Certificate, providedCas: readonly KeyPair[]): Secret | undefined {
  return providedCas.find(({ certificate }) => isSameCa(certificate, ca))?.key
}
