import { createCipheriv, pbkdf2, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'

import type { Secret } from '#base/secret.ts'
import { sequence, encodeDer, integer, objectIdentifier } from './der.ts'

/** The result of PBES2 (RFC 8018): its parameters as an AlgorithmIdentifier, and the encrypted bytes. */
interface Encrypted {
  algorithm: Uint8Array
  data: Uint8Array
}

/**
 * PBKDF2 with HMAC-SHA-256, then AES-256-CBC, which all tools of the last ten years can read.
 * Not node-forge: it takes 0.7 s for 100,000 iterations, 40 times as long. Node's own export has a fixed count of 2048.
 */
export async function encryptPbes2(plain: Uint8Array, passphrase: Secret, iterations: number): Promise<Encrypted> {
  const salt = randomBytes(16)
  const iv = randomBytes(16)
  const key = await derive(passphrase.reveal(), salt, iterations, 32, 'sha256')
  const cipher = createCipheriv('aes-256-cbc', key, iv)
  const data = Buffer.concat([cipher.update(plain), cipher.final()])
  const prf = sequence(objectIdentifier(oid.hmacWithSha256), encodeDer(tag.null))
  const parameters = sequence(encodeDer(tag.octetString, salt), integer(iterations), prf)
  const derivation = sequence(objectIdentifier(oid.pbkdf2), parameters)
  const scheme = sequence(objectIdentifier(oid.aes256Cbc), encodeDer(tag.octetString, iv))
  return { algorithm: sequence(objectIdentifier(oid.pbes2), sequence(derivation, scheme)), data }
}

/** Returns an EncryptedPrivateKeyInfo (PKCS#8). */
export async function encryptPkcs8(key: Uint8Array, passphrase: Secret, iterations: number): Promise<Uint8Array> {
  const { algorithm, data } = await encryptPbes2(key, passphrase, iterations)
  return sequence(algorithm, encodeDer(tag.octetString, data))
}

const oid = {
  hmacWithSha256: '1.2.840.113549.2.9',
  pbkdf2: '1.2.840.113549.1.5.12',
  pbes2: '1.2.840.113549.1.5.13',
  aes256Cbc: '2.16.840.1.101.3.4.1.42',
}
const tag = { octetString: 0x04, null: 0x05 }

const derive = promisify(pbkdf2)
