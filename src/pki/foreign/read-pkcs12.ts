import { createPrivateKey, type KeyObject } from 'node:crypto'

import type { asn1 } from 'node-forge'

import { usageError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { readCertificate, type Certificate } from '../certificate.ts'
import { wrongCaPassphrase } from '../wrong-passphrase.ts'
import { pkcs8 } from './key.ts'

type Forge = typeof import('node-forge')

interface Pkcs12 {
  certificates: Certificate[]
  keys: KeyObject[]
}

/** Reads PKCS#12 files of any age with node-forge, because `parsePKCS12` of Node.js lacks the legacy algorithms. */
export async function readPkcs12(
  bytes: Uint8Array,
  { file, passphrase }: { file: string; passphrase: () => Promise<Secret> },
): Promise<Pkcs12> {
  const { default: forge } = await import('node-forge')
  const der = parse(forge, bytes, file)
  const open = (forMacAndOlderCiphers: string, forPbes2: string): Pkcs12 | undefined => {
    try {
      return contents(
        forge,
        withPbes2Passphrase(forge, forPbes2, () => forge.pkcs12.pkcs12FromAsn1(der, forMacAndOlderCiphers)),
      )
    } catch {
      // The final error has no cause, because nothing about a key may get into a log.
      return undefined
    }
  }
  const unprotected = open('', '')
  if (unprotected !== undefined) return unprotected
  const secret = await passphrase()
  const text = secret.reveal()
  const utf8 = forge.util.encodeUtf8(text)
  // Try the encodings of the passphrase that tools use. By the standard, PBES2 takes UTF-8, while the MAC and older
  // algorithms take UTF-16. OpenSSL before 1.1 built that UTF-16 from the UTF-8 bytes, and node-forge gives PBES2
  // Latin-1.
  const opened = open(text, utf8) ?? (utf8 === text ? undefined : (open(utf8, utf8) ?? open(text, text)))
  if (opened !== undefined) return opened
  throw wrongCaPassphrase(secret, `it does not open ${file}, or the encryption of the file is not supported`)
}

/**
 * Makes node-forge use another encoding of the passphrase for PBES2 during `read`. It takes one passphrase for a whole
 * file, but the file's parts may use different algorithms.
 */
function withPbes2Passphrase<T>(forge: Forge, passphrase: string, read: () => T): T {
  const { pbe } = forge.pki as unknown as { pbe: { getCipherForPBES2: (...args: unknown[]) => unknown } }
  const original = pbe.getCipherForPBES2
  pbe.getCipherForPBES2 = (oid, parameters) => original(oid, parameters, passphrase)
  try {
    return read()
  } finally {
    pbe.getCipherForPBES2 = original
  }
}

function parse(forge: Forge, bytes: Uint8Array, file: string): asn1.Asn1 {
  try {
    const tree = forge.asn1.fromDer(Buffer.from(bytes).toString('latin1'))
    // The first element is the version.
    if ((tree.value[0] as asn1.Asn1).value === '\x03') return tree
  } catch {
    // Reported below.
  }
  throw usageError(
    `${file} is not a PKCS#12 file`,
    'for a certificate and its key in PEM or DER, use --ca-cert and --ca-key',
  )
}

function contents(forge: Forge, file: import('node-forge').pkcs12.Pkcs12Pfx): Pkcs12 {
  const bags = file.safeContents.flatMap(({ safeBags }) => safeBags)
  const { certBag, keyBag, pkcs8ShroudedKeyBag } = forge.pki.oids
  const bytes = (tree: asn1.Asn1): string => forge.asn1.toDer(tree).getBytes()
  const certificate = ({ cert, asn1: tree }: (typeof bags)[number]): Certificate =>
    readCertificate(Buffer.from(bytes(cert ? forge.pki.certificateToAsn1(cert) : tree), 'latin1'))
  // The library decodes only RSA keys, and returns others as raw data.
  const key = ({ key: rsa, asn1: tree }: (typeof bags)[number]): KeyObject =>
    rsa ? createPrivateKey(forge.pki.privateKeyToPem(rsa)) : pkcs8(bytes(tree))
  return {
    certificates: bags.filter(({ type }) => type === certBag).map(certificate),
    keys: bags.filter(({ type }) => type === keyBag || type === pkcs8ShroudedKeyBag).map(key),
  }
}
