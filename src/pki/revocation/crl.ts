import type { KeyPair } from '../ca.ts'
import type { Certificate } from '../certificate.ts'
import { integer } from '../encoding/der.ts'
import { library, signing, wholeSeconds } from '../encoding/x509.ts'
import { readKey } from '../keys.ts'
import { revocationReasons, type RevocationReason } from './reasons.ts'

interface Revoked {
  /** In hex, from any CA: etcd compares only serials, so one file must contain the revocations of all CAs. */
  serial: string
  revokedAt: Date
  reason: RevocationReason
}

interface CrlRequest {
  revoked: readonly Revoked[]
  thisUpdate: Date
  nextUpdate: Date
  /** Grows with each CRL. */
  number: number
}

/** In DER, because etcd 3.6 and newer reads no other format. */
export async function makeCrl(ca: KeyPair, request: CrlRequest): Promise<Uint8Array> {
  const x509 = await library()
  const crl = await x509.X509CrlGenerator.create({
    issuer: new x509.X509Certificate(ca.certificate.pem).subjectName,
    thisUpdate: wholeSeconds(request.thisUpdate),
    nextUpdate: wholeSeconds(request.nextUpdate),
    entries: request.revoked.map(({ serial, revokedAt, reason }) => ({
      serialNumber: serial,
      revocationDate: wholeSeconds(revokedAt),
      // RFC 5280: an unspecified reason is left out.
      ...(reason === 'unspecified' ? {} : { reason: revocationReasons[reason] }),
    })),
    extensions: [
      ...(ca.certificate.keyId ? [new x509.AuthorityKeyIdentifierExtension(ca.certificate.keyId)] : []),
      new x509.Extension(crlNumber, false, integer(request.number)),
    ],
    ...(await signing(readKey(ca.key))),
  })
  return new Uint8Array(crl.rawData)
}

export async function crlSignedBy(der: Uint8Array, ca: Certificate): Promise<boolean> {
  const x509 = await library()
  // The parser's default limits end at about 1,400 entries. No list has more elements than bytes.
  const crl = new x509.X509Crl(der, { berOptions: { maxNodes: der.length, maxContentLength: der.length } })
  const issuer = new x509.X509Certificate(ca.pem)
  // Given the certificate instead of its key, the library would verify with the algorithm that signed the certificate.
  return crl.issuer === issuer.subject && (await crl.verify({ publicKey: issuer.publicKey }))
}

const crlNumber = '2.5.29.20'
