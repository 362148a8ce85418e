import { createPrivateKey, type KeyObject } from 'node:crypto'

import type { Secret } from '#base/secret.ts'
import { wrongCaPassphrase } from '../wrong-passphrase.ts'
import { notReadable, withPlainLines } from './file-format.ts'

/**
 * Reads the first PEM key, or a DER key, from another tool's file. `pem` has the bytes of the file as Latin-1, in
 * either format. Asks for the passphrase only if it is needed.
 */
export async function readForeignKey(
  pem: Secret,
  { file, passphrase }: { file: string; passphrase: () => Promise<Secret> },
): Promise<KeyObject> {
  const block = privateKey.exec(withPlainLines(pem.reveal()))?.[0] ?? encryptedDerAsPem(pem.reveal())
  if (block === undefined) {
    const bytes = Buffer.from(pem.reveal(), 'latin1')
    const key = readDer(bytes)
    if (key === undefined) throw notReadable(file, bytes, 'private key')
    return key
  }
  if (!isEncrypted(block)) {
    const key = attempt(() => createPrivateKey(block))
    if (key === undefined) throw notReadable(file, Buffer.from(block), 'private key')
    return key
  }
  const secret = await passphrase()
  const key = await decrypted(block, secret.reveal())
  if (key !== undefined) return key
  throw wrongCaPassphrase(secret, `it does not open ${file}, or the encryption of the key is not supported`)
}

/** Matches a PEM private key among other text, such as a certificate, curve parameters or `openssl`'s notes. */
const privateKey = /-----BEGIN ((?:[A-Z0-9]+ )*PRIVATE KEY)-----[^-]+(?:-[^-]+)*?-----END \1-----/

/**
 * Wraps an encrypted PKCS#8 key from DER in PEM. Such a key begins with two sequences and an algorithm of PKCS#5 or
 * PKCS#12.
 */
function encryptedDerAsPem(bytes: string): string | undefined {
  const der = Buffer.from(bytes, 'latin1')
  if (!/^(30([0-7].|81..|82....)){2}06..2a864886f70d01(05|0c01)/.test(der.toString('hex', 0, 32))) return undefined
  const lines = der.toString('base64').match(/.{1,64}/g) ?? []
  return ['-----BEGIN ENCRYPTED PRIVATE KEY-----', ...lines, '-----END ENCRYPTED PRIVATE KEY-----'].join('\n')
}

function readDer(key: Buffer): KeyObject | undefined {
  const types = ['pkcs8', 'pkcs1', 'sec1'] as const
  return types.map((type) => attempt(() => createPrivateKey({ key, format: 'der', type }))).find(Boolean)
}

function isEncrypted(block: string): boolean {
  return block.includes('BEGIN ENCRYPTED') || /^Proc-Type: 4,ENCRYPTED/m.test(block)
}

/** Tries OpenSSL, then node-forge, which still reads OpenSSL's legacy algorithms (RC2, single DES, MD5 with PBES1). */
async function decrypted(block: string, passphrase: string): Promise<KeyObject | undefined> {
  const key = attempt(() => createPrivateKey({ key: block, passphrase }))
  if (key !== undefined) return key
  const { default: forge } = await import('node-forge')
  const decrypt = (form: string): KeyObject => {
    const [message] = forge.pem.decode(block)
    if (message?.type !== 'ENCRYPTED PRIVATE KEY')
      return createPrivateKey(forge.pki.privateKeyToPem(forge.pki.decryptRsaPrivateKey(block, form)))
    const info = forge.pki.decryptPrivateKeyInfo(forge.asn1.fromDer(message.body), form)
    return pkcs8(forge.asn1.toDer(info).getBytes())
  }
  // Some algorithms need the bytes of UTF-8, to which the library does not convert.
  return attempt(() => decrypt(passphrase)) ?? attempt(() => decrypt(forge.util.encodeUtf8(passphrase)))
}

/** PrivateKeyInfo, in a string of bytes. */
export function pkcs8(bytes: string): KeyObject {
  return createPrivateKey({ key: Buffer.from(bytes, 'latin1'), format: 'der', type: 'pkcs8' })
}

/** Returns undefined if `work` throws. The error is dropped, because nothing about a key may get into a log. */
function attempt<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch {
    return undefined
  }
}
