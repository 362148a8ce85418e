import { usageError } from '#base/errors.ts'
import type { Signer } from '#inventory/model.ts'
import { hasSignatureOf, isSameCa, type Certificate } from '../certificate.ts'
import type { StorableCa } from '../files.ts'
import type { Authority } from '../state.ts'
import { readCertificateFile } from './read-file.ts'

/** The CA of an external signer, whose key `pki/` does not have. Members trust only `certificate`. */
export interface IssuingCa {
  certificate: Certificate
  /** The CAs above it, as far as the user's file has them. Only clients get these. */
  chain: Certificate[]
}

/** Reads `tls.signer.ca`. Of a whole chain, in any order, the lowest CA is the issuing one. */
export function issuingCaOf(signer: Signer): IssuingCa {
  return known.getOrInsertComputed(signer, () => readIssuingCa(signer.ca))
}

export function readIssuingCa(path: string): IssuingCa {
  return lowestOf(readCertificateFile(path), path)
}

/** Whether the inventory's signer is this CA. An unreadable file names no CA. */
export function isSignerOf(signer: Signer | undefined, ca: Certificate): boolean {
  try {
    return signer !== undefined && isSameCa(issuingCaOf(signer).certificate, ca)
  } catch {
    return false
  }
}

/** The entry of the signer among the CAs of a generation: none or one. */
export function signerCas(signer: Signer | undefined): (StorableCa & Pick<Authority, 'isSigner'>)[] {
  return signer === undefined ? [] : [{ ...issuingCaOf(signer), key: undefined, kinds: signer.for, isSigner: true }]
}

/** Caches each signer's CA, so that a run sees the same one even if the file changes meanwhile. */
const known = new WeakMap<Signer, IssuingCa>()

function lowestOf(all: readonly Certificate[], path: string): IssuingCa {
  const cas = all.filter(({ isCa }) => isCa)
  const lowest = cas.filter((ca) => !cas.some((other) => !isSameCa(other, ca) && hasSignatureOf(other, ca)))
  const [certificate, ...others] = lowest.toSorted((one, other) => other.notAfter.getTime() - one.notAfter.getTime())
  const next = 'set tls.signer.ca to the certificate of the one CA that signs the requests, with or without its chain'
  if (certificate === undefined) throw usageError(`${path} contains no CA, but "${all[0]?.subject}"`, next)
  if (others.some((other) => !isSameCa(other, certificate)))
    throw usageError(
      `${path} contains several issuing CAs: ${lowest.map(({ subject }) => `"${subject}"`).join(', ')}`,
      next,
    )
  return { certificate, chain: above(certificate, cas) }
}

function above(ca: Certificate, all: readonly Certificate[]): Certificate[] {
  const rest = all.filter((other) => !isSameCa(other, ca))
  const issuer = rest.find((other) => hasSignatureOf(ca, other))
  return issuer === undefined ? [] : [issuer, ...above(issuer, rest)]
}
