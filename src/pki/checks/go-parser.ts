import { isAscii, isUtf8 } from 'node:buffer'

import { derOf, type Certificate } from '../certificate.ts'
import { dottedOid, elements, encodeDer, extensionList, fieldsOf, hexOf, sequenceIn } from '../encoding/der.ts'
import type { DerElement, Extension } from '../encoding/der.ts'
import { uriHost } from './name-constraints.ts'

/**
 * etcd parses certificates with Go's library, which is stricter than OpenSSL. Lists the reasons why Go would reject
 * this one, as phrases such as "has a negative serial number". Go has become stricter with each release, so an older
 * etcd may accept some of these.
 */
export function parserFlaws(certificate: Certificate): string[] {
  const der = derOf(certificate)
  const { version, serial, algorithm, issuer, subject, publicKey } = fieldsOf(der)
  const extensions = extensionList(der)
  const oids = extensions.map(({ oid }) => oid)
  // A root certificate, whose issuer is its own subject, is not sent in a TLS handshake.
  const isSentInHandshake = hexOf(issuer) !== hexOf(subject)
  const flaws = [
    // `shapeOf` marks invalid DER with `!`. The signature algorithm is stored twice, and both copies must be equal.
    (shapeOf(der, Infinity).includes('!') || hexOf(algorithm) !== hexOf(sequenceIn(der)[1])) &&
      'is not encoded in strict DER, or has an object identifier with a number above 2^31',
    // Extensions need version 3, which is encoded as the INTEGER 2. Without them, any of the three versions is valid.
    !(extensions.length > 0 ? /^020102$/ : /^(02010[012])?$/).test(hexOf(version)) && 'has a wrong version of X.509',
    (serial?.content[0] ?? 0) > 0x7f && 'has a negative serial number',
    ![issuer, subject].every(isReadableName) && 'has a name with a string type or a character that etcd cannot read',
    new Set(oids).size < oids.length && 'has an extension twice',
    // Go's TLS limits the size of the handshake message that carries the certificates.
    der.length > 60_000 && 'is larger than 60 kB',
    keyFlaw(certificate.key, elements(publicKey?.content), isSentInHandshake),
    ...extensions.map(extensionFlaw),
  ]
  return flaws.filter((flaw) => flaw !== false)
}

/** The critical extensions for which every release of Go rejects this certificate, as object identifiers. */
export function unsupportedExtensions(certificate: Certificate): string[] {
  // Go does not count subjectAltName (551d11) as understood if it has no name of a kind that Go knows: an email address
  // (0x81), a DNS name (0x82), a URI (0x86) or an IP address (0x87).
  const isUnderstood = ({ oid, value }: Extension): boolean =>
    oid === '551d11'
      ? sequenceIn(value).some(({ tag }) => [0x81, 0x82, 0x86, 0x87].includes(tag))
      : oid in knownExtensions
  return extensionList(derOf(certificate))
    .filter((extension) => extension.critical && !isUnderstood(extension))
    .map(({ oid }) => dottedOid(oid))
}

/** Returns the algorithm of the signature, unless it is one that Go verifies. */
export function unsupportedSignature(certificate: Certificate): string | undefined {
  const { algorithm } = fieldsOf(derOf(certificate))
  if (goodSignatures.some((pattern) => pattern.test(hexOf(algorithm)))) return undefined
  const oid = dottedOid(hexOf(elements(algorithm?.content)[0]))
  return signatureNames[oid] ?? `the algorithm ${oid}`
}

/**
 * Matches, in hex, the identifiers of these algorithms: RSA and ECDSA with SHA-256, SHA-384 or SHA-512; Ed25519; and
 * RSA-PSS with a salt as long as its hash.
 */
const goodSignatures = [
  /^06092a864886f70d01010[bcd](0500)?$/,
  /^06082a8648ce3d04030[234](0500)?$/,
  /^06032b6570$/,
  ...['01', '02', '03'].map((sha, index) => {
    const hash = `30..06096086480165030402${sha}(0500)?`
    return new RegExp(
      `^06092a864886f70d01010a30..a0..${hash}a1..30..06092a864886f70d010108${hash}a2030201${index + 2}0$`,
    )
  }),
]

const signatureNames: Record<string, string> = {
  '1.2.840.113549.1.1.4': 'MD5',
  '1.2.840.113549.1.1.5': 'SHA-1',
  '1.2.840.10045.4.1': 'SHA-1',
  '1.2.840.113549.1.1.14': 'SHA-224',
  '1.2.840.10045.4.3.1': 'SHA-224',
  '1.2.840.113549.1.1.10': 'RSA-PSS with another hash or length of the salt',
}

/**
 * Why Go rejects this public key, if it does. Its size limit applies only to certificates that are sent in a handshake
 * (`isSent`), which a root is not.
 */
function keyFlaw(keyType: string, [algorithm, key]: DerElement[], isSent: boolean): string | false {
  const identifier = hexOf(algorithm)
  // The first byte of a BIT STRING only counts its unused bits.
  const bits = key?.content.subarray(1)
  const size = Number(/^rsa-(\d+)$/.exec(keyType)?.[1])
  if (size < 2048) return `has a weak key: ${keyType}, wanted rsa-2048 or more`
  // The second number of an RSA key is its public exponent, which must fit into four bytes.
  const isGood =
    identifier === rsaEncryption
      ? (size <= 8192 || !isSent) && (sequenceIn(bits)[1]?.content.length ?? 0) <= 4
      : identifier === ed25519 || (namedCurve.test(identifier) && bits?.[0] === uncompressed)
  return !isGood && `has a key that etcd does not support, or in a form that it cannot read: ${keyType}`
}

// The identifiers of key algorithms, as DER in hex.
const rsaEncryption = '06092a864886f70d0101010500'
const ed25519 = '06032b6570'
/** P-256, P-384 and P-521. Go reads no curve that is given by its parameters. */
const namedCurve = /^06072a8648ce3d0201(06082a8648ce3d030107|06052b8104002[23])$/
/** The first byte of a curve point that has both coordinates. */
const uncompressed = 4

/**
 * The extensions that Go reads, by their object identifier in hex. `shape` must match what `shapeOf` returns for the
 * first `depth` levels of the value. `mustNotBeCritical` means that some release rejects the extension if it is marked
 * critical.
 */
const knownExtensions: Record<string, [name: string, depth: number, shape: RegExp, mustNotBeCritical?: true]> = {
  '551d0e': ['subjectKeyIdentifier', 1, /^04$/, true],
  '551d0f': ['keyUsage', 1, /^03$/],
  '551d11': ['subjectAltName', 2, /^30\(\w*\)$/],
  '551d13': ['basicConstraints', 2, /^30\((01)?(02)?\)$/],
  '551d1e': ['nameConstraints', 4, /^30\((?=.*30)(a[01]\((30\(\w+\))*\)){1,2}\)$/],
  '551d1f': ['cRLDistributionPoints', 4, /^30\((30\((a0\(a0\))?(81)?(a2\(\w*\))?\))*\)$/],
  '551d20': ['certificatePolicies', 3, /^30\((30\(06(30)?\))*\)$/],
  '551d21': ['policyMappings', 3, /^30\((30\(0606\))*\)$/, true],
  '551d23': ['authorityKeyIdentifier', 2, /^30\((80)?(a1)?(82)?\)$/, true],
  '551d24': ['policyConstraints', 2, /^30\((80)?(81)?\)$/, true],
  '551d25': ['extendedKeyUsage', 2, /^30\((06)*\)$/],
  '551d36': ['inhibitAnyPolicy', 1, /^02$/, true],
  '2b06010505070101': ['authorityInfoAccess', 3, /^30\((30\(06\w\w\))*\)$/, true],
}

function extensionFlaw({ oid, critical, value }: Extension): string | false {
  if (knownExtensions[oid] === undefined) return false
  const [name, depth, shape, mustNotBeCritical] = knownExtensions[oid]
  if (!shape.test(shapeOf(value, depth)) || !hasReadableValues(name, value))
    return `has an extension that etcd cannot read: ${name}`
  return critical && mustNotBeCritical === true && `has a critical extension that some releases of etcd reject: ${name}`
}

/** Go rejects a negative path length (an INTEGER, tag 0x02), a malformed alternative name and a repeated policy. */
function hasReadableValues(name: string, value: Uint8Array): boolean {
  if (name === 'basicConstraints')
    return sequenceIn(value).every(({ tag, content }) => tag !== 0x02 || (content[0] ?? 0) <= 0x7f)
  if (name === 'subjectAltName') return sequenceIn(value).every(isReadableAlternative)
  if (name !== 'certificatePolicies') return true
  const policies = sequenceIn(value).map(({ content }) => hexOf(elements(content)[0]))
  return new Set(policies).size === policies.length
}

/** An IP address (0x87) needs 4 or 16 bytes, a URI (0x86) must parse, and email and DNS names must be ASCII. */
function isReadableAlternative({ tag, content }: DerElement): boolean {
  if (tag === 0x87) return [4, 16].includes(content.length)
  if (tag === 0x86) return uriHost(Buffer.from(content).toString('latin1')) !== undefined
  return (tag !== 0x81 && tag !== 0x82) || isAscii(content)
}

function isReadableName(name: DerElement | undefined): boolean {
  const attributes = elements(name?.content).flatMap(({ content }) => elements(content))
  return attributes
    .flatMap(({ content }) => elements(content).slice(1))
    .every(({ tag, content }) => stringChecksByTag[tag]?.(Buffer.from(content)) === true)
}

/** UTF8String, NumericString, PrintableString, TeletexString, IA5String and BMPString. */
const stringChecksByTag: Record<number, (bytes: Buffer) => boolean> = {
  0x0c: isUtf8,
  0x12: (bytes) => /^[\d ]*$/.test(bytes.toString('latin1')),
  0x13: (bytes) => /^[A-Za-z\d '()+,\-./:=?*&]*$/.test(bytes.toString('latin1')),
  0x14: () => true,
  0x16: isAscii,
  0x1e: (bytes) => /^((?!d[89a-f]|fd[de]|fff[ef])....)*$/.test(bytes.toString('hex')),
}

/**
 * Describes the structure of DER down to `depth` levels, as its tags in hex: `30(0102)` is a SEQUENCE of a BOOLEAN and
 * an INTEGER. An element that breaks a rule of DER appears as `!`.
 */
function shapeOf(bytes: Uint8Array, depth: number): string {
  try {
    const all = elements(bytes)
    // The lengths must have their shortest form.
    if (!Buffer.concat(all.map(({ tag, content }) => encodeDer(tag, content))).equals(bytes)) return '!'
    const shapes = all.map((element) => {
      // The bit 0x20 marks an element that contains further elements.
      const inner = (element.tag & 0x20) !== 0 && depth > 1 ? `(${shapeOf(element.content, depth - 1)})` : ''
      return isStrict(element) ? element.tag.toString(16).padStart(2, '0') + inner : '!'
    })
    return shapes.join('')
  } catch {
    return '!'
  }
}

function isStrict(element: DerElement): boolean {
  const { tag, content } = element
  // These tags are constructed forms of simple types, such as a string in several pieces, which Go does not read.
  if (tag > 0x20 && tag < 0x30) return false
  // A BIT STRING begins with the number of unused bits in its last byte, which must all be zero.
  if (tag === 0x03) return (content[0] ?? 8) < 8 && (content.at(-1) ?? 0) % 2 ** (content[0] ?? 0) === 0
  // UTCTime and GeneralizedTime need seconds, and must be in UTC.
  if (tag === 0x17 || tag === 0x18) return /^\d{12}(\d\d)?Z$/.test(Buffer.from(content).toString('latin1'))
  return validHexByTag[tag]?.test(hexOf(element)) ?? true
}

/** BOOLEAN, INTEGER without padding, and OBJECT IDENTIFIER with numbers below 2^31, in hex. */
const validHexByTag: Record<number, RegExp> = {
  0x01: /^(00|ff)$/,
  0x02: /^(?!00[0-7]|ff[89a-f]|$)/,
  0x06: /^((?!80)(8[0-7]([89a-f].){3}|([89a-f].){0,3})[0-7].)+$/,
}
