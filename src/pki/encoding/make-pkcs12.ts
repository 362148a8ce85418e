import { createHmac, hash, randomBytes, X509Certificate } from 'node:crypto'

import { ContentInfo, EncryptedContent, EncryptedContentInfo, id_data, id_encryptedData } from '@peculiar/asn1-cms'
import * as pfx from '@peculiar/asn1-pfx'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import { AlgorithmIdentifier, DirectoryString } from '@peculiar/asn1-x509'

import { Secret } from '#base/secret.ts'
import type { KeyPair } from '../ca.ts'
import type { Certificate } from '../certificate.ts'
import { readKey } from '../keys.ts'
import { integer, sequence } from './der.ts'
import { encryptPbes2, encryptPkcs8 } from './pbes2.ts'

/**
 * Builds a PKCS#12 file (RFC 7292) with a certificate, its key and the CAs to trust. The certificates and the key are
 * encrypted with AES-256, and an HMAC-SHA-256 protects the whole. node-forge is not used, as it writes such files only
 * for RSA keys. Import this module only when it is needed.
 */
export async function makePkcs12(
  leaf: KeyPair,
  trusted: readonly Certificate[],
  { name, password }: { name: string; password: Secret },
): Promise<Secret<Uint8Array>> {
  // PKCS#12 calls each stored certificate or key a bag, and a list of bags a safe.
  const bagAttributes = leafAttributes(leaf.certificate, name)
  const certificateBags = [
    new pfx.SafeBag({ ...certificateBag(leaf.certificate), bagAttributes }),
    ...trusted.map((ca) => new pfx.SafeBag(certificateBag(ca))),
  ]
  const key = await encryptPkcs8(readKey(leaf.key).export({ type: 'pkcs8', format: 'der' }), password, iterations)
  const keyBag = new pfx.SafeBag({ bagId: pfx.id_pkcs8ShroudedKeyBag, bagValue: arrayBuffer(key), bagAttributes })
  const safes = AsnConvert.serialize(
    new pfx.AuthenticatedSafe([
      await encryptedContent(AsnConvert.serialize(new pfx.SafeContents(certificateBags)), password),
      plainContent(AsnConvert.serialize(new pfx.SafeContents([keyBag]))),
    ]),
  )
  const file = new pfx.PFX({ authSafe: plainContent(safes), macData: macData(safes, password) })
  return new Secret(new Uint8Array(AsnConvert.serialize(file)))
}

/** Some programs reject high iteration counts: .NET allows 600000 for the whole file. */
const iterations = 100_000

const friendlyNameOid = '1.2.840.113549.1.9.20'
const localKeyIdOid = '1.2.840.113549.1.9.21'
const sha256Oid = '2.16.840.1.101.3.4.2.1'

/** Readers find the key of a certificate by these attributes, which both bags have. */
function leafAttributes({ pem }: Certificate, name: string): pfx.PKCS12Attribute[] {
  const attributes = [
    attribute(friendlyNameOid, new DirectoryString({ bmpString: name })),
    attribute(localKeyIdOid, new OctetString(hash('sha1', new X509Certificate(pem).raw, 'buffer'))),
  ]
  // DER orders a SET by the bytes of its elements, which the library leaves to its caller.
  const bytes = (each: pfx.PKCS12Attribute): Buffer => Buffer.from(AsnConvert.serialize(each))
  return attributes.toSorted((a, b) => bytes(a).compare(bytes(b)))
}

function attribute(attrId: string, value: object): pfx.PKCS12Attribute {
  // The library's constructor ignores its argument, so the fields are assigned afterwards.
  return Object.assign(new pfx.PKCS12Attribute(), { attrId, attrValues: [AsnConvert.serialize(value)] })
}

function certificateBag({ pem }: Certificate): Pick<pfx.SafeBag, 'bagId' | 'bagValue'> {
  const certValue = AsnConvert.serialize(new OctetString(new X509Certificate(pem).raw))
  const bag = new pfx.CertBag({ certId: pfx.id_x509Certificate, certValue })
  return { bagId: pfx.id_certBag, bagValue: AsnConvert.serialize(bag) }
}

function plainContent(content: ArrayBuffer): ContentInfo {
  return new ContentInfo({ contentType: id_data, content: AsnConvert.serialize(new OctetString(content)) })
}

async function encryptedContent(content: ArrayBuffer, password: Secret): Promise<ContentInfo> {
  const { algorithm, data } = await encryptPbes2(new Uint8Array(content), password, iterations)
  const info = new EncryptedContentInfo({
    contentType: id_data,
    contentEncryptionAlgorithm: AsnConvert.parse(algorithm, AlgorithmIdentifier),
    encryptedContent: new EncryptedContent({ value: new OctetString(data) }),
  })
  // The library has no class for EncryptedData, which is a version followed by the content.
  const encryptedData = sequence(integer(0), new Uint8Array(AsnConvert.serialize(info)))
  return new ContentInfo({ contentType: id_encryptedData, content: arrayBuffer(encryptedData) })
}

function macData(content: ArrayBuffer, password: Secret): pfx.MacData {
  const salt = randomBytes(16)
  const digest = createHmac('sha256', macKey(password, salt)).update(new Uint8Array(content)).digest()
  const data = new pfx.MacData({ macSalt: new OctetString(salt), iterations })
  data.mac.digestAlgorithm = new AlgorithmIdentifier({ algorithm: sha256Oid, parameters: null })
  data.mac.digest = new OctetString(digest)
  return data
}

/**
 * Derives the HMAC key from the password, as in RFC 7292, appendix B.2. One block is enough, as the key is as long as a
 * SHA-256 hash. node-forge can do this too, but would add 110 ms to an export that takes half a second.
 */
function macKey(password: Secret, salt: Uint8Array): Uint8Array {
  const blockBytes = 64
  const fill = (bytes: Uint8Array): Buffer => Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes)
  const bigEndian = Buffer.from(`${password.reveal()}\0`, 'utf16le').swap16()
  const macKeyId = 3
  let key: Uint8Array = Buffer.concat([Buffer.alloc(blockBytes, macKeyId), fill(salt), fill(bigEndian)])
  for (let round = 0; round < iterations; round++) key = hash('sha256', key, 'buffer')
  return key
}

/** Copies, because a Buffer may be a part of a larger ArrayBuffer. */
function arrayBuffer(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer
}
