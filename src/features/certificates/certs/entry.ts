import type { Certificate } from '#pki/certificate.ts'
import type { LeafKind } from '#pki/leaf.ts'

export type Use = 'CA' | LeafKind

/** A certificate that a host has on its disk or serves. */
export interface ObservedCertificate {
  host: string
  where: 'disk' | 'served'
  use: Use
  /** The member or client; for a CA, the file that contains it. */
  name: string
  certificate: Certificate
}

/**
 * A CA is `issuing`, `trusted` by hosts without signing new certificates, or `imported` and not in use yet. The newest
 * certificate of a member or client is `current`. One that was replaced, or whose member has left, is `previous` while
 * members accept it, and then `former`, like a replaced CA. `unknown` ones are on hosts, but not in `pki/`.
 */
export type CertificateState =
  | 'issuing'
  | 'trusted'
  | 'imported'
  | 'current'
  | 'previous'
  | 'former'
  | 'revoked'
  | 'unknown'

/** A certificate, and the copies that hosts have or serve. */
export interface CertificateEntry {
  use: Use
  name: string
  state: CertificateState
  /** The number of the CA that signed it; for a CA, its own number. */
  generation?: number
  inPki?: Certificate
  seen: ObservedCertificate[]
  /** The differences between `pki/`, the disks and the served certificates, one line each. */
  mismatches: string[]
}

/** The kind of certificates that each bundle of a host verifies. */
export const bundleKinds: Readonly<Record<string, LeafKind>> = {
  'client-ca.crt': 'client',
  'peer-ca.crt': 'peer',
  'admin ca.crt': 'server',
}
