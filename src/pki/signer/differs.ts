import { bundleOf } from '../certificate.ts'
import type { PkiStore } from '../store.ts'
import { issuingCaOf } from './issuing-ca.ts'

/**
 * Returns true if this generation and the inventory have different signers, or if only one of them has a signer. Throws
 * if the file with the signer's CA cannot be read.
 */
export function differsFromSigner(store: PkiStore, generation = store.generation): boolean {
  const { signer } = store.signing
  const used = store.signerCa(generation)
  if (signer === undefined || used === undefined) return signer !== undefined || used !== undefined
  const { fingerprint } = issuingCaOf(signer).certificate
  return used.certificate.fingerprint !== fingerprint || used.kinds?.join() !== signer.for.join()
}

/** Whether the file of the signer has other CAs above it than those that the store has. */
export function differsFromChain(store: PkiStore): boolean {
  const { signer } = store.signing
  return signer !== undefined && bundleOf(issuingCaOf(signer).chain) !== bundleOf(store.signerCa()?.chain ?? [])
}
