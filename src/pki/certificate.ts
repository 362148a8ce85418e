import { X509Certificate, createPublicKey } from 'node:crypto'

import { DeployError, exitCode } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { hexOf, sequenceIn, elements, extensionsOf, fieldsOf } from './encoding/der.ts'
import { subjectOf, type DistinguishedName } from './encoding/distinguished-name.ts'
import { keyAlgorithm, readKey } from './keys.ts'
import { ipOf, type Sans } from './sans.ts'

/** A parsed certificate, whoever has issued it. `Sans` adds its DNS names and IP addresses. */
export interface Certificate extends Sans {
  pem: string
  /** On one line, in the certificate's order: `O=Example, CN=etcd CA prod 1`. */
  subject: string
  issuer: string
  /** The subject's fields that an inventory can set. */
  name: DistinguishedName
  /** Upper-case hex without leading zeros, as openssl prints it. */
  serial: string
  notBefore: Date
  notAfter: Date
  /** SHA-256 of the DER: upper-case hex with colons, as openssl prints it. */
  fingerprint: string
  /** The type of its key: `ecdsa-p256`, `rsa-2048`, …, or the name of another algorithm. */
  key: string
  isCa: boolean
  /** Subject and authority key identifier, lower-case hex. */
  keyId?: string
  authorityKeyId?: string
  /** The extended key usages. If there are none, it is usable for anything. */
  usages: string[]
}

export type { DistinguishedName } from './encoding/distinguished-name.ts'

/** Reads PEM or DER. Text around PEM is ignored, and of a bundle only the first certificate counts. */
export function readCertificate(source: string | Uint8Array): Certificate {
  const x509 = parse(source)
  const extensions = extensionsOf(x509.raw)
  const altNames = sequenceIn(extensions.get(oid.subjectAltName))
  const keyId = hexOf(elements(extensions.get(oid.subjectKeyId))[0])
  const authorityKeyFields = sequenceIn(extensions.get(oid.authorityKeyId))
  const authorityKeyId = hexOf(authorityKeyFields.find((element) => element.tag === tag.keyIdentifier))
  return {
    pem: x509.toString(),
    subject: oneLine(x509.subject),
    issuer: oneLine(x509.issuer),
    name: subjectOf(x509.raw),
    serial: canonicalSerial(x509.serialNumber),
    dnsNames: altNames
      .filter((name) => name.tag === tag.dnsName)
      .map((name) => Buffer.from(name.content).toString('latin1')),
    ipAddresses: altNames.filter((name) => name.tag === tag.ipAddress).map((name) => ipOf(name.content)),
    notBefore: x509.validFromDate,
    notAfter: x509.validToDate,
    fingerprint: x509.fingerprint256,
    key: keyAlgorithm(x509.publicKey),
    isCa: x509.ca,
    ...(keyId && { keyId }),
    ...(authorityKeyId && { authorityKeyId }),
    usages: (x509.keyUsage ?? []).map((usage) => usageNames[usage] ?? usage),
  }
}

/** Every certificate of a PEM bundle, in its order. */
export function readCertificates(bundle: string): Certificate[] {
  return (bundle.match(pemCertificate) ?? []).map((pem) => readCertificate(pem))
}

export function bundleOf(certificates: readonly Certificate[]): string {
  return certificates.map((certificate) => certificate.pem).join('')
}

export function derOf({ pem }: Certificate): Uint8Array {
  return parse(pem).raw
}

/** Whether etcd takes `ca` for the issuer of the certificate. */
export function signedBy(certificate: Certificate, ca: Certificate): boolean {
  return hasIssuerName(certificate, ca) && hasSignatureOf(certificate, ca)
}

/**
 * Whether the issuer's name equals the CA's subject byte for byte, as Go requires. OpenSSL ignores string type, case
 * and spacing.
 */
export function hasIssuerName(certificate: Certificate, ca: Certificate): boolean {
  return nameAsHex(certificate, 'issuer') === nameAsHex(ca, 'subject')
}

/** Whether OpenSSL takes `ca` for the issuer, by names, key identifiers and signature. */
export function hasSignatureOf(certificate: Certificate, ca: Certificate): boolean {
  const x509 = parse(certificate.pem)
  const issuer = parse(ca.pem)
  return x509.checkIssued(issuer) && x509.verify(issuer.publicKey)
}

/** Whether both are certificates of one CA, which was renewed: each verifies what the other one has signed. */
export function isSameCa(one: Certificate, other: Certificate): boolean {
  return (
    nameAsHex(one, 'subject') === nameAsHex(other, 'subject') &&
    parse(one.pem).publicKey.equals(parse(other.pem).publicKey)
  )
}

export function matchesKey(certificate: Certificate, key: Secret): boolean {
  const publicKey = createPublicKey(readKey(key))
  return parse(certificate.pem).publicKey.equals(publicKey)
}

/** The serial in upper case and without leading zeros, so that serials can be compared as text. */
export function canonicalSerial(serial: string): string {
  return serial.toUpperCase().replace(/^0+(?=.)/, '')
}

/** The object identifiers of extensions, as DER in hex. */
const oid = { subjectAltName: '551d11', subjectKeyId: '551d0e', authorityKeyId: '551d23' }
/** The DER tags of the fields in these extensions. */
const tag = { dnsName: 0x82, ipAddress: 0x87, keyIdentifier: 0x80 }
const usageNames: Record<string, string> = {
  '1.3.6.1.5.5.7.3.1': 'serverAuth',
  '1.3.6.1.5.5.7.3.2': 'clientAuth',
  '2.5.29.37.0': 'any',
}
const pemCertificate = /-----BEGIN (?:X509 )?CERTIFICATE-----[^-]+-----END (?:X509 )?CERTIFICATE-----/g

/**
 * Caches parsed certificates. A run reads each one many times, in `pki/` and in every reading of a host, and OpenSSL
 * needs half a millisecond each time.
 */
const parsed = new Map<string, X509Certificate>()
const maxCached = 200

function parse(source: string | Uint8Array): X509Certificate {
  try {
    if (typeof source !== 'string') return new X509Certificate(source)
    const pem = source.trimEnd()
    const x509 = parsed.get(pem) ?? new X509Certificate(source)
    if (parsed.size >= maxCached) parsed.clear()
    parsed.set(pem, x509)
    return x509
  } catch (cause) {
    throw new DeployError({ message: 'not a certificate in PEM or DER', exitCode: exitCode.usage, cause })
  }
}

function nameAsHex(certificate: Certificate, field: 'issuer' | 'subject'): string {
  return hexOf(fieldsOf(derOf(certificate))[field])
}

/** Joins a name that Node prints with one attribute on each line. */
function oneLine(name: string | undefined): string {
  return (name ?? '').split('\n').join(', ')
}
