import { createPrivateKey } from 'node:crypto'

import { usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { encryptPkcs8 } from './encoding/pbes2.ts'
import { caFiles, loadCaKey, replaceCaKey, type CaPlace, type StorableCa } from './files.ts'
import { keyPem, readKey } from './keys.ts'
import type { Files } from './publish.ts'
import { wrongPassphrase } from './wrong-passphrase.ts'

/**
 * Gets the passphrase, and is called only before something is signed. The purpose `make` means that nothing is
 * encrypted with the passphrase yet, so the function must catch a typing error.
 */
export type Passphrase = (purpose: 'open' | 'make') => Promise<Secret>

/** The CA keys of a store: one passphrase for all of them, or none. */
export interface CaKeys {
  folder: string
  places: readonly CaPlace[]
  passphrase: Passphrase | undefined
}

/**
 * The decrypted key of one CA. If the inventory sets a passphrase, this first encrypts all keys that are still
 * unencrypted: a passphrase only for the next CA would protect nothing.
 */
export async function openCaKey(keys: CaKeys, place: CaPlace): Promise<Secret> {
  if (keys.passphrase !== undefined) await encryptPlain(keys)
  const stored = loadCaKey(keys.folder, place)
  return isEncrypted(stored) ? decrypt(stored, await given(keys)) : stored
}

/** The files of new CAs. Their keys are encrypted if there is a passphrase. */
export async function closedCaFiles(keys: CaKeys, cas: readonly StorableCa[]): Promise<Files> {
  const passphrase = cas.some(({ key }) => key !== undefined) ? await provenPassphrase(keys) : undefined
  const files: Files = {}
  for (const { key, ...ca } of cas)
    Object.assign(files, caFiles({ ...ca, key: key && passphrase ? await encrypt(key, passphrase) : key }))
  return files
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
  for (const { place, key } of plain) {
    await replaceCaKey(keys.folder, place, await encrypt(key, passphrase))
  }
}

/** Skips missing keys: a lost key must not prevent the next CA. */
function allKeys({ folder, places }: CaKeys): { place: CaPlace; key: Secret }[] {
  return places.flatMap((place) => {
    try {
      return [{ place, key: loadCaKey(folder, place) }]
    } catch {
      return []
    }
  })
}

/**
 * Returns the passphrase after testing it with a key that is already encrypted. If a store had two passphrases, one of
 * its CAs could not be opened.
 */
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
