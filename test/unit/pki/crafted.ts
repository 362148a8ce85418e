import { constants, createPublicKey, generateKeyPairSync, sign, type KeyObject } from 'node:crypto'

import { readCertificate, type Certificate } from '#pki/certificate.ts'
import { encodeDer, objectIdentifier, sequence } from '#pki/encoding/der.ts'

/** A certificate that was written byte by byte, as no careful tool would. */
export interface Crafted {
  certificate: Certificate
  key: KeyObject
  name: Uint8Array
}

export interface Parts {
  key?: KeyObject
  publicKey?: (usual: Buffer) => Uint8Array
  version?: string
  serial?: string
  name?: Uint8Array
  issuerName?: Uint8Array
  notAfter?: Uint8Array
  /** The identifier, the hash, and for RSA-PSS the length of the salt. */
  signature?: [algorithm: Uint8Array, hash: string | null, saltLength?: number]
  extensions?: Uint8Array[]
}

export const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
export const text = (tag: number, value: string): Uint8Array => encodeDer(tag, Buffer.from(value, 'latin1'))
export const ecKey = (namedCurve = 'P-256'): KeyObject => generateKeyPairSync('ec', { namedCurve }).privateKey
export const algorithm = (oid: string, ...more: Uint8Array[]): Uint8Array => sequence(objectIdentifier(oid), ...more)

/** A name with these common names, each an encoded string. */
export function nameOf(...values: Uint8Array[]): Uint8Array {
  return sequence(...values.map((value) => encodeDer(0x31, algorithm('2.5.4.3', value))))
}

export function extension(oid: string, value: Uint8Array, critical = ''): Uint8Array {
  return algorithm(oid, hex(critical && `0101${critical}`), encodeDer(0x04, value))
}

const isCa = extension('2.5.29.19', hex('3003 0101ff'), 'ff')

export function craftCa(parts: Parts = {}, issuer?: Crafted): Crafted {
  const name = nameOf(text(0x0c, issuer === undefined ? 'Root' : 'Issuing'))
  return craft({ name, ...parts, extensions: [isCa, ...(parts.extensions ?? [])] }, issuer)
}

/** Without an issuer, the certificate signs itself. */
export function craft(parts: Parts, issuer?: Crafted): Crafted {
  const { key = ecKey(), name = nameOf(text(0x0c, 'app')), extensions = [], version = '02', serial = '07' } = parts
  const signer = issuer?.key ?? key
  const [identifier, hash, saltLength] = parts.signature ?? usualSignature(signer)
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const signed = sequence(
    encodeDer(0xa0, encodeDer(0x02, hex(version))),
    encodeDer(0x02, hex(serial)),
    identifier,
    parts.issuerName ?? issuer?.name ?? name,
    sequence(text(0x17, '200101000000Z'), parts.notAfter ?? text(0x18, '20990101000000Z')),
    name,
    parts.publicKey?.(publicKey) ?? publicKey,
    ...(extensions.length > 0 ? [encodeDer(0xa3, sequence(...extensions))] : []),
  )
  const pss = saltLength === undefined ? {} : { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength }
  const signature = encodeDer(0x03, hex('00'), sign(hash, signed, { key: signer, ...pss }))
  return { certificate: readCertificate(sequence(signed, identifier, signature)), key, name }
}

export function pssSignature(bits: 256 | 384, saltLength: number): NonNullable<Parts['signature']> {
  const hashOf = (size: number): Uint8Array => algorithm(`2.16.840.1.101.3.4.2.${size === 256 ? 1 : 2}`, hex('0500'))
  const parameters = sequence(
    encodeDer(0xa0, hashOf(bits)),
    encodeDer(0xa1, algorithm('1.2.840.113549.1.1.8', hashOf(bits))),
    encodeDer(0xa2, encodeDer(0x02, Uint8Array.from(saltLength > 0x7f ? [0, saltLength] : [saltLength]))),
  )
  return [algorithm('1.2.840.113549.1.1.10', parameters), `sha${bits}`, saltLength]
}

function usualSignature({ asymmetricKeyType }: KeyObject): NonNullable<Parts['signature']> {
  if (asymmetricKeyType === 'ed25519') return [algorithm('1.3.101.112'), null]
  if (asymmetricKeyType === 'rsa-pss') return pssSignature(256, 32)
  if (asymmetricKeyType === 'rsa') return [algorithm('1.2.840.113549.1.1.11', hex('0500')), 'sha256']
  return [algorithm('1.2.840.10045.4.3.2'), 'sha256']
}
