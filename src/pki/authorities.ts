import { makeCa, type CaRequest, type KeyPair } from './ca.ts'
import type { StoredCa } from './contents.ts'
import type { LeafKind } from './leaf.ts'
import type { Authority } from './state.ts'

export const leafKinds: readonly LeafKind[] = ['server', 'peer', 'client']

/**
 * Returns the CA of a generation that signs this kind of certificate. Each CA rotation begins a generation, which has
 * one main CA and may have further ones for some kinds. Without a kind, it returns the main CA, which signs the
 * revocation list.
 */
export function authorityFor<T extends Authority>(
  all: readonly T[],
  generation: number,
  kind?: LeafKind,
): T | undefined {
  const ofGeneration = all.filter((ca) => ca.generation === generation)
  return (
    ofGeneration.find(({ kinds }) => kind !== undefined && kinds?.includes(kind)) ??
    ofGeneration.find(({ kinds }) => !kinds)
  )
}

/** The kinds of certificates that this CA signs. */
export function kindsOf(all: readonly StoredCa[], ca: StoredCa): LeafKind[] {
  return leafKinds.filter((kind) => authorityFor(all, ca.generation, kind) === ca)
}

/** Whether the peers of this generation have another CA than its clients. */
export function hasPeerCa(all: readonly Authority[], generation: number): boolean {
  return authorityFor(all, generation, 'peer') !== authorityFor(all, generation, 'client')
}

/**
 * If an external signer signs all certificates, our own CA signs only the revocation list, and is named accordingly.
 * `signed` lists the kinds that the signer signs.
 */
export function ownCaTitle(signed: readonly LeafKind[] | undefined): Pick<CaRequest, 'title'> {
  return signed?.includes('client') === true ? { title: 'etcd revocation list' } : {}
}

/**
 * Whether both entries stand for the same CA: the same generation, and the same kinds to sign. Their certificates may
 * differ, as after a renewal.
 */
export function hasSameLocation(one: Omit<Authority, 'revision'>, other: Omit<Authority, 'revision'>): boolean {
  return one.generation === other.generation && one.kinds?.join() === other.kinds?.join()
}

/** A CA that signs only the certificates of peers, so that the peer port admits no client. */
export async function makePeerCa(request: CaRequest): Promise<KeyPair & Pick<Authority, 'generation' | 'kinds'>> {
  return { ...(await makeCa({ ...request, title: 'etcd peer CA' })), generation: request.generation, kinds: ['peer'] }
}
