import { randomBytes, type KeyObject, type webcrypto } from 'node:crypto'

import type { Name } from '@peculiar/x509'

import type { DistinguishedName } from '../certificate.ts'
import { signingAlgorithm, type SigningAlgorithm } from '../keys.ts'

export type Library = typeof import('@peculiar/x509')

/** Loads @peculiar/x509. That is slow, and only needed to create certificates, while most runs only read them. */
export async function library(): Promise<Library> {
  // The library calls Reflect.getMetadata while it loads.
  await import('reflect-metadata/lite')
  return import('@peculiar/x509')
}

interface Signing {
  signingKey: webcrypto.CryptoKey
  signingAlgorithm: SigningAlgorithm
}

export async function signing(key: KeyObject): Promise<Signing> {
  const algorithm = signingAlgorithm(key)
  return { signingKey: key.toCryptoKey(algorithm, false, ['sign']), signingAlgorithm: algorithm }
}

/** The attributes from the most general to the common name, each value exactly as given. */
export function x509Name(x509: Library, name: DistinguishedName): Name {
  const attributes: [string, object | undefined][] = [
    ['C', name.country === undefined ? undefined : { printableString: name.country }],
    ['ST', utf8(name.province)],
    ['L', utf8(name.locality)],
    ['O', utf8(name.organization)],
    ['OU', utf8(name.organizationalUnit)],
    ['CN', utf8(name.cn)],
  ]
  return new x509.Name(attributes.flatMap(([type, value]) => (value === undefined ? [] : [{ [type]: [value] }])))
}

/** 128 bits, positive and without leading zeros, so that every tool prints the same 32 digits. */
export function randomSerial(): string {
  const bytes = randomBytes(16)
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40
  return bytes.toString('hex')
}

/** Times in certificates have no fractions of a second. */
export function wholeSeconds(time: Date): Date {
  return new Date(Math.floor(time.getTime() / 1000) * 1000)
}

function utf8(value: string | undefined): object | undefined {
  return value === undefined ? undefined : { utf8String: value }
}
