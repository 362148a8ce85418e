import { createPrivateKey, type KeyObject } from 'node:crypto'

import type { asn1 } from 'node-forge'

import { usageError, type DeployError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { readCertificate, type Certificate } from '../certificate.ts'
import { wrongPassphrase } from '../wrong-passphrase.ts'
import { pkcs8 } from './key.ts'

type Forge = typeof import('node-forge')

interface Pkcs12 {
  certificates: Certificate[]
  keys: KeyObject[]
}

/** Reads PKCS#12 files of any age with node-forge, because Node cannot read them. */
export async function readPkcs12(
  bytes: Uint8Array,
  { file, passphrase }: { file: string; passphrase: () => Promise<Secret> },
): Promise<Pkcs12> {
  const { default: forge } = await import('node-forge')
  const der = parse(forge, bytes, file)
  const secret = await passphrase()
  const typed = secret.reveal()
  // PBES2 needs the passphrase in UTF-8, older algorithms in UTF-16. The library does not convert it, so both forms are
  // tried.
  for (const form of new Set([typed, forge.util.encodeUtf8(typed)])) {
    try {
      return contents(forge, forge.pkcs12.pkcs12FromAsn1(der, form))
    } catch {
      // The final error has no cause, because nothing about a key may get into a log.
    }
  }
  throw wrongPassphrase(secret, `it does not open ${file}, or the encryption of the file is not supported`)
}

function parse(forge: Forge, bytes: Uint8Array, file: string): asn1.Asn1 {
  try {
    return forge.asn1.fromDer(Buffer.from(bytes).toString('latin1'))
  } catch {
    throw refusal(`${file} is not a PKCS#12 file`)
  }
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

function refusal(message: string): DeployError {
  return usageError(message)
}
