import { createHash } from 'node:crypto'

import { derOf, readCertificate, type Certificate } from './certificate.ts'
import { encodeDer, fieldsOf, integer, objectIdentifier, sequence, type DerElement } from './encoding/der.ts'

/**
 * The proof that the cluster with this token was replaced. Only who knows the token can make it, and it does not reveal
 * the token. refuse-if-replaced.sh computes the same value, also on hosts that were set up long ago: never change it.
 */
export function replacementProof(token: string): string {
  return createHash('sha256').update(`replaced ${token}`).digest('hex').slice(0, 32)
}

/**
 * Returns two certificates that show `proofs` to anyone who begins a TLS handshake, if they follow a certificate of
 * `ca` in its chain. That is all that a host with revoked keys can still read, and its only TLS client is etcdctl.
 *
 * A client that trusts `ca` ignores them. One that trusts nothing follows the first, which has the name and the key of
 * `ca`, to the second, whose name lists the proofs. It finds the signature wrong, and Go quotes that name in its error.
 * Neither is signed, so they need no key, grant nothing, and are the same on each controller.
 */
export function proofCertificates(ca: Certificate, proofs: readonly string[]): Certificate[] {
  if (proofs.length === 0) return []
  const { subject, publicKey } = fieldsOf(derOf(ca))
  const list = commonName([label, ...proofs].join(' '))
  return [
    unsignedCa({ subject: encoded(subject), issuer: list, publicKey: encoded(publicKey) }),
    unsignedCa({ subject: list, issuer: commonName(label), publicKey: encoded(publicKey) }),
  ]
}

/** Returns the proofs in a chain that ends with `proofCertificates`. */
export function proofsIn(chain: readonly Certificate[]): string[] {
  const name = chain.at(-1)?.name.cn ?? ''
  return name.startsWith(`${label} `) ? name.split(' ').filter((word) => /^[0-9a-f]{32}$/.test(word)) : []
}

const label = 'etcd-deploy: replaces'

function unsignedCa({
  subject,
  issuer,
  publicKey,
}: Record<'subject' | 'issuer' | 'publicKey', Uint8Array>): Certificate {
  const version3 = encodeDer(0xa0, integer(2))
  const ecdsaWithSha256 = sequence(objectIdentifier('1.2.840.10045.4.3.2'))
  // As UTCTime and GeneralizedTime. A host's clock may be far off after a power cut.
  const always = sequence(
    encodeDer(0x17, Buffer.from('700101000000Z')),
    encodeDer(0x18, Buffer.from('99991231235959Z')),
  )
  const isCa = sequence(objectIdentifier('2.5.29.19'), encodeDer(0x04, sequence(encodeDer(0x01, Uint8Array.of(0xff)))))
  const extensions = encodeDer(0xa3, sequence(isCa))
  // etcd compares the serial of each certificate in a chain with its revocation list, which may have the serial 1.
  const serial = encodeDer(0x02, Buffer.from('etcd-deploy proof'))
  const fields = sequence(version3, serial, ecdsaWithSha256, issuer, always, subject, publicKey, extensions)
  const noSignature = encodeDer(0x03, Uint8Array.of(0), sequence(integer(1), integer(1)))
  return readCertificate(sequence(fields, ecdsaWithSha256, noSignature))
}

function commonName(text: string): Uint8Array {
  return sequence(encodeDer(0x31, sequence(objectIdentifier('2.5.4.3'), encodeDer(0x0c, Buffer.from(text)))))
}

function encoded({ tag, content }: DerElement = { tag: 0x30, content: new Uint8Array() }): Uint8Array {
  return encodeDer(tag, content)
}
