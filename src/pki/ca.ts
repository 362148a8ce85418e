import { createPublicKey } from 'node:crypto'

import type { Secret } from '#base/secret.ts'
import type { Subject } from '#inventory/model.ts'
import { readCertificate, type Certificate } from './certificate.ts'
import { library, x509Name, randomSerial, signing, wholeSeconds } from './encoding/x509.ts'
import { keyPem, makeKey, type KeyAlgorithm } from './keys.ts'

/** A certificate with its private key (PKCS#8, PEM). */
export interface KeyPair {
  certificate: Certificate
  key: Secret
}

export interface CaRequest {
  cluster: string
  /** Counts the CAs of a cluster: two of them must not share a subject, or a verifier may pick the wrong one. */
  generation: number
  key: KeyAlgorithm
  subject: Subject
  notBefore: Date
  years: number
  /** The beginning of its common name. */
  title?: string
}

/** A self-signed CA that signs certificates and CRLs, but no other CA. */
export async function makeCa(request: CaRequest): Promise<KeyPair> {
  const [x509, key] = await Promise.all([library(), makeKey(request.key)])
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const { title = 'etcd CA', cluster, generation } = request
  const notBefore = wholeSeconds(request.notBefore)
  const notAfter = new Date(notBefore)
  notAfter.setUTCFullYear(notBefore.getUTCFullYear() + request.years)
  const name = x509Name(x509, { ...request.subject, cn: `${title} ${cluster} ${generation}` })
  const generated = await x509.X509CertificateGenerator.create({
    serialNumber: randomSerial(),
    subject: name,
    issuer: name,
    notBefore,
    notAfter,
    publicKey,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
    ...(await signing(key)),
  })
  return { certificate: readCertificate(new Uint8Array(generated.rawData)), key: keyPem(key) }
}
