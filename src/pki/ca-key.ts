import { usageError } from '../base/errors.ts'
import { createPrivateKey } from 'node:crypto'
import { Secret } from '../base/secret.ts'
import { loadCaKey, replaceCaKey } from './files.ts'
import { keyPem, readKey } from './keys.ts'
import { encryptPkcs8 } from './pbes2.ts'
import { wrongPassphrase } from './wrong-passphrase.ts'

/** Called only before something is signed. `make`: nothing is encrypted with the passphrase yet, so a typing error must be noticed. */
export type Passphrase = (purpose: 'open' | 'make') => Promise<Secret>

/** The CA keys of a store: one passphrase for all of them, or none. */
export interface CaKeys {
  folder: string
  /** The revisions whose directories contain a CA. */
  revisions: readonly number[]
  passphrase: Passphrase | undefined
}

/**
 * The decrypted key of one CA. If the inventory sets a passphrase, this first encrypts all keys that are still unencrypted: a passphrase
 * only for the next CA would protect nothing.
 */
export async function openCaKey(keys: CaKeys, revision: number): Promise<Secret> {
  if (keys.passphrase !== undefined) await encryptPlain(keys)
  const stored = loadCaKey(keys.folder, revision)
  return isEncrypted(stored) ? decrypt(stored, await given(keys)) : stored
}

/** Encrypts the key of a new CA before it is stored, if there is a passphrase. */
export async function closeCaKey(keys: CaKeys, key: Secret): Promise<Secret> {
  const passphrase = await provenPassphrase(keys)
  return passphrase === undefined ? key : encrypt(key, passphrase)
}

/** OWASP's figure for PBKDF2 with HMAC-SHA-256 (2023). */
const iterations = 600_000

function isEncrypted(key: Secret): boolean {
  return key.reveal().includes('-----BEGIN ENCRYPTED PRIVATE KEY-----')
}

/** Encrypts all unencrypted keys, also those that an interrupted run has left. */
async function encryptPlain(keys: CaKeys): Promise<void> {
  const plain = allKeys(keys).filter(({ key }) => !isEncrypted(key))
  const passphrase = plain.length === 0 ? undefined : await provenPassphrase(keys)
  if (passphrase === undefined) return
  for (const { revision, key } of plain) {
    await replaceCaKey(keys.folder, revision, await encrypt(key, passphrase))
  }
}

/** Skips missing keys: a lost key must not prevent the next CA. */
function allKeys({ folder, revisions }: CaKeys): { revision: number; key: Secret }[] {
  return revisions.flatMap((revision) => {
    try {
      return [{ revision, key: loadCaKey(folder, revision) }]
    } catch {
      return []
    }
  })
}

/** The passphrase, tested with a key that is already encrypted: with two passphrases in one store, one of the CAs could not be opened. */
async function provenPassphrase(keys: CaKeys): Promise<Secret | undefined> {
  const encrypted = allKeys(keys).find(({ key }) => isEncrypted(key))
  if (encrypted === undefined) return keys.passphrase && nonEmpty(await keys.passphrase('make'))
  const passphrase = await given(keys)
  decrypt(encrypted.key, passphrase)
  return passphrase
}

async function given({ folder, passphrase }: CaKeys): Promise<Secret> {
  if (passphrase !== undefined) return nonEmpty(await passphrase('open'))
  throw usageError(
    `the CA key in ${folder} is encrypted, but the inventory sets no passphrase`,
    "set its source in the inventory: tls: { pki: { passphrase: 'prompt' } }, or { env: 'NAME' }, or { file: 'path' }",
  )
}

function nonEmpty(passphrase: Secret): Secret {
  if (passphrase.reveal() !== '') return passphrase
  throw usageError('the passphrase of the CA key is empty')
}

async function encrypt(key: Secret, passphrase: Secret): Promise<Secret> {
  const der = readKey(key).export({ type: 'pkcs8', format: 'der' })
  const body = Buffer.from(await encryptPkcs8(der, passphrase, iterations)).toString('base64')
  const lines = body.match(/.{1,64}/g) ?? []
  return new Secret(
    ['-----BEGIN ENCRYPTED PRIVATE KEY-----', ...lines, '-----END ENCRYPTED PRIVATE KEY-----', ''].join('\n'),
  )
}

function decrypt(key: Secret, passphrase: Secret): Secret {
  try {
    return keyPem(createPrivateKey({ key: key.reveal(), passphrase: passphrase.reveal() }))
  } catch {
    throw wrongPassphrase(passphrase, 'it does not open the CA key')
  }
}
