import { ECDH, generateKeyPairSync, type KeyObject } from 'node:crypto'

import { encodeDer, objectIdentifier, sequence } from '#pki/encoding/der.ts'
import { algorithm, craft, craftCa, ecKey, extension, hex, nameOf, pssSignature, text } from './crafted.ts'
import type { Crafted, Parts } from './crafted.ts'

/** `good`: every etcd accepts it. `bad`: the newest one rejects it. `cautious`: only the check does, for other releases or by its own rule. */
type Verdict = 'good' | 'bad' | 'bad before Go 1.27' | 'cautious'

/** A client's certificate, and then its CAs. etcd trusts the last one. */
export type Path = [leaf: Crafted, ...authorities: Crafted[]]

const rsaKey = (modulusLength = 2048, publicExponent = 65_537): KeyObject =>
  generateKeyPairSync('rsa', { modulusLength, publicExponent }).privateKey
const usualCa = craftCa()
const rsaCa = craftCa({ key: rsaKey() })

const leaf = (parts: Parts, ca = usualCa): Path => [craft(parts, ca), ca]
const having = (...extensions: Uint8Array[]): Path => leaf({ extensions })
const names = (...all: Uint8Array[]): Uint8Array => extension('2.5.29.17', sequence(...all))
const [email, dns, uri] = [0x81, 0x82, 0x86].map((tag) => (value: string) => text(tag, value)) as [Name, Name, Name]
type Name = (value: string) => Uint8Array
const under = (ca: Parts, ...all: Uint8Array[]): Path =>
  leaf({ extensions: [names(dns('a.example.com'), ...all)] }, craftCa(ca))
const caWith = (...extensions: Uint8Array[]): Path => under({ extensions })
const constraints = (tag: number, ...all: Uint8Array[]): Uint8Array =>
  extension('2.5.29.30', sequence(encodeDer(tag, ...all.map((each) => sequence(each)))))
const permitting = (...all: Uint8Array[]): Parts => ({ extensions: [constraints(0xa0, ...all)] })
const named = (tag: number, value: string): Parts => ({ name: nameOf(text(tag, value)) })
const keyId = (critical = ''): Uint8Array => extension('2.5.29.14', hex('0401aa'), critical)
const policies = (...oids: string[]): Uint8Array =>
  extension('2.5.29.32', sequence(...oids.map((oid) => algorithm(oid))))
const explicitPolicy = extension('2.5.29.36', hex('3003 800100'))
const issuers = (critical = ''): Uint8Array =>
  extension('1.3.6.1.5.5.7.1.1', sequence(algorithm('1.3.6.1.5.5.7.48.2', uri('http://ca.example/c'))), critical)
const pointNamed = (name: Uint8Array): Uint8Array => extension('2.5.29.31', sequence(sequence(encodeDer(0xa0, name))))

function chain(root: Parts, issuing: Parts = {}): Path {
  const top = craftCa(root)
  return [...leaf({ extensions: [names(dns('a.example.com'))] }, craftCa(issuing, top)), top]
}

function compressed(usual: Buffer): Uint8Array {
  const point = ECDH.convertKey(usual.subarray(-65), 'prime256v1', undefined, undefined, 'compressed') as Buffer
  return sequence(usual.subarray(2, 23), encodeDer(0x03, hex('00'), point))
}

// prettier-ignore
export const verdictCases: [name: string, Verdict, () => Path][] = [
  ['a plain certificate', 'good', () => leaf({})],
  ['the serial number 0', 'good', () => leaf({ serial: '00' })],
  ['a serial number with its highest bit set', 'good', () => leaf({ serial: `00${'ff'.repeat(20)}` })],
  ['a negative serial number', 'bad', () => leaf({ serial: 'f9' })],
  ['extensions in version 1', 'cautious', () => leaf({ version: '00', extensions: [keyId()] })],
  ['version 4', 'bad', () => leaf({ version: '03' })],
  ['a time with a fraction', 'bad', () => leaf({ notAfter: text(0x18, '20990101000000.5Z') })],
  ['a size of 300 kB', 'bad', () => having(extension('1.2.3', Buffer.alloc(300_000)))],

  ['ECDSA with SHA-512', 'good', () => leaf({ signature: [algorithm('1.2.840.10045.4.3.4'), 'sha512'] })],
  ['ECDSA with SHA-224', 'bad', () => leaf({ signature: [algorithm('1.2.840.10045.4.3.1'), 'sha224'] })],
  ['ECDSA with SHA-1', 'bad', () => leaf({ signature: [algorithm('1.2.840.10045.4.1'), 'sha1'] })],
  ['RSA with SHA-384', 'good', () => leaf({ signature: [algorithm('1.2.840.113549.1.1.12', hex('0500')), 'sha384'] }, rsaCa)],
  ['RSA with SHA-224', 'bad', () => leaf({ signature: [algorithm('1.2.840.113549.1.1.14', hex('0500')), 'sha224'] }, rsaCa)],
  ['RSA with SHA3-256', 'bad', () => leaf({ signature: [algorithm('2.16.840.1.101.3.4.3.14', hex('0500')), 'sha3-256'] }, rsaCa)],
  ['RSA-PSS with SHA-256', 'good', () => leaf({ signature: pssSignature(256, 32) }, rsaCa)],
  ['RSA-PSS with SHA-384', 'good', () => leaf({ signature: pssSignature(384, 48) }, rsaCa)],
  ['RSA-PSS with the longest salt', 'bad', () => leaf({ signature: pssSignature(256, 222) }, rsaCa)],
  ['RSA-PSS with the salt of another hash', 'bad', () => leaf({ signature: pssSignature(384, 32) }, rsaCa)],
  ['a compressed key', 'bad', () => leaf({ publicKey: compressed })],

  ['an issuer in another string type', 'bad', () => leaf({ issuerName: nameOf(text(0x13, 'Root')) })],
  ['an issuer in another case', 'bad', () => leaf({ issuerName: nameOf(text(0x0c, 'root')) })],
  ['a PrintableString with an asterisk', 'good', () => leaf(named(0x13, '*.a & b'))],
  ['a PrintableString with an underscore', 'bad', () => leaf(named(0x13, 'my_app'))],
  ['a BMPString', 'good', () => leaf(named(0x1e, '\0a\0\xe9'))],
  ['a UniversalString', 'bad before Go 1.27', () => leaf(named(0x1c, '\0\0\0a'))],
  ['an IA5String with an accent', 'bad', () => leaf(named(0x16, 'caf\xe9'))],

  ['usual extensions', 'good', () => having(keyId(), issuers(), policies('1.2.3', '1.2.4'), pointNamed(encodeDer(0xa0, uri('ldap:///CN=a b'))))],
  ['an extension twice', 'bad', () => having(keyId(), keyId())],
  ['an unknown extension twice', 'bad', () => having(extension('1.2.3', hex('00')), extension('1.2.3', hex('00')))],
  ['an unknown extension that is no DER', 'good', () => having(extension('1.2.3', hex('ffff')))],
  ['an unknown critical extension', 'bad', () => having(extension('1.2.3', hex('0500'), 'ff'))],
  ['an extension with the number 2^31 - 1', 'good', () => having(extension('1.2.2147483647', hex('0500')))],
  ['an extension with the number 2^31', 'bad', () => having(extension('1.2.2147483648', hex('0500')))],
  ['a critical flag of 1', 'bad', () => having(extension('2.5.29.19', hex('3000'), '01'))],
  ['a length in its long form', 'bad', () => having(extension('2.5.29.14', hex('048101aa')))],
  ['a critical subject key identifier', 'bad', () => having(keyId('ff'))],
  ['a critical authority key identifier', 'bad', () => having(extension('2.5.29.35', hex('3003 8001aa'), 'ff'))],
  ['a critical address of its issuer', 'bad', () => having(issuers('ff'))],
  ['a key usage with padding bits', 'bad', () => having(extension('2.5.29.15', hex('030207 81')))],
  ['a relative distribution point', 'bad', () => having(pointNamed(encodeDer(0xa1, algorithm('2.5.4.3', text(0x0c, 'a')))))],
  ['a policy twice', 'bad', () => having(policies('1.2.3', '1.2.3'))],
  ['a required policy', 'good', () => having(explicitPolicy, policies('1.2.3'))],
  ['a required policy that is missing', 'bad', () => having(explicitPolicy)],

  ['names of all kinds', 'good', () => having(names(dns('a.example'), email('a@b.example'), uri('spiffe://b.example/a'), uri('urn:a:b'), hex('8704 0a000001')))],
  ['a DNS name with an accent', 'bad', () => having(names(dns('caf\xe9.example')))],
  ['an address of five bytes', 'bad', () => having(names(hex('8705 0a00000101')))],
  ['a URI with a dot after its host', 'bad', () => having(names(uri('https://a.example./')))],
  ['a URI with a space in its host', 'bad', () => having(names(uri('https://a b/')))],
  ['a URI with a wrong escape', 'bad', () => having(names(uri('https://a/%zz')))],
  ['only a critical directory name', 'bad', () => having(extension('2.5.29.17', sequence(encodeDer(0xa4, nameOf(text(0x0c, 'a')))), 'ff'))],

  ['a CA with P-521', 'good', () => under({ key: ecKey('P-521') })],
  ['a CA with Ed25519', 'good', () => under({ key: generateKeyPairSync('ed25519').privateKey })],
  ['a CA with Ed448', 'bad', () => { const ca = craftCa({ key: generateKeyPairSync('ed448').privateKey, signature: [algorithm('1.3.101.113'), null] }); return leaf({ signature: [algorithm('1.3.101.113'), null] }, ca) }],
  ['a CA with a Brainpool curve', 'bad', () => under({ key: ecKey('brainpoolP256r1') })],
  ['a CA with the parameters of its curve', 'bad', () => under({ key: generateKeyPairSync('ec', { namedCurve: 'P-256', paramEncoding: 'explicit' }).privateKey })],
  ['a CA with a key only for RSA-PSS', 'bad', () => under({ key: generateKeyPairSync('rsa-pss', { modulusLength: 2048 }).privateKey })],
  ['a CA with RSA of 1,024 bits', 'cautious', () => under({ key: rsaKey(1024) })],
  ['a CA with the exponent 2^31 + 1', 'bad', () => under({ key: rsaKey(2048, 2 ** 31 + 1) })],
  ['a root that has signed itself with SHA-1', 'good', () => under({ signature: [algorithm('1.2.840.10045.4.1'), 'sha1'] })],
  ['a CA with a negative serial number', 'bad', () => under({ serial: 'f9' })],
  ['a CA with a TeletexString', 'good', () => under(named(0x14, 'M\xfcller'))],
  ['a CA with an at sign in a PrintableString', 'bad', () => under(named(0x13, 'ca@example'))],
  ['a CA with a critical key identifier', 'bad', () => caWith(keyId('ff'))],
  ['a CA with a critical inhibitAnyPolicy', 'cautious', () => caWith(extension('2.5.29.54', hex('020100'), 'ff'))],
  ['a CA only for servers', 'bad', () => caWith(extension('2.5.29.37', sequence(objectIdentifier('1.3.6.1.5.5.7.3.1'))))],
  ['a CA with an empty list of excluded names', 'good', () => caWith(extension('2.5.29.30', sequence(encodeDer(0xa0, sequence(dns('com'))), hex('a100'))))],
  ['a CA with empty name constraints', 'bad', () => caWith(extension('2.5.29.30', hex('3000')))],

  ['permitted names of all kinds', 'good', () => under(permitting(dns('example.com'), email('example.com'), uri('.example.com')), email('a@example.com'), uri('https://a.example.com:1/'))],
  ['a forbidden email address', 'bad', () => under(permitting(email('example.com')), email('a@example.org'))],
  ['an excluded mailbox', 'bad', () => under({ extensions: [constraints(0xa1, email('a@example.com'))] }, email('a@example.com'))],
  ['a forbidden URI', 'bad', () => under(permitting(uri('example.com')), uri('spiffe://example.org/a'))],
  ['a URN under name constraints', 'bad', () => under(permitting(dns('example.com')), uri('urn:a:b'))],
  ['a DNS name with a space under name constraints', 'bad', () => under(permitting(hex('8708 0a000000ff000000')), dns('my app'))],

  ['an issuing CA below a root', 'good', () => chain(permitting(dns('example.com')))],
  ['a name that the root forbids', 'bad', () => chain(permitting(dns('example.org')))],
  ['an issuing CA with a name that the root forbids', 'bad', () => chain(permitting(dns('example.com')), { extensions: [names(dns('ca.example.org'))] })],
  ['an issuing CA that is signed with SHA-224', 'bad', () => chain({}, { signature: [algorithm('1.2.840.10045.4.3.1'), 'sha224'] })],
  ['an issuing CA with its issuer in another string type', 'bad', () => chain({}, { issuerName: nameOf(text(0x13, 'Root')) })],
  ['an issuing CA that requires policies', 'bad', () => chain({}, { extensions: [explicitPolicy] })],
  ['an issuing CA that only forbids to map policies', 'good', () => chain({}, { extensions: [extension('2.5.29.36', hex('3003 810100'))] })],
  ['a root with a negative serial number', 'bad', () => chain({ serial: 'f9' })],
]
