import { createPrivateKey } from 'node:crypto'

import { usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { encryptPkcs8 } from './encoding/pbes2.ts'
import { caFiles, loadCaKey, replaceCaKey, type CaLocation, type StorableCa } from './files.ts'
import { keyPem, readKey } from './keys.ts'
import type { PkiFiles } from './publish.ts'
import { wrongCaPassphrase } from './wrong-passphrase.ts'

/**
 * Gets the passphrase of the CA keys, which may prompt the user. With `open`, it decrypts an existing key. With `make`,
 * nothing is encrypted with it yet, so no key would reveal a typing error and the function must catch that.
 */
export type Passphrase = (purpose: 'open' | 'make') => Promise<Secret>

/** The CA keys of a store, which is one cluster's directory in `pki/`. They all have one passphrase, or none. */
export interface CaKeys {
  folder: string
  /** Where each CA lies in `folder`. */
  places: readonly CaLocation[]
  passphrase: Passphrase | undefined
}

/**
 * The decrypted key of one CA. If the inventory sets a passphrase, this first encrypts all keys that are still
 * unencrypted: a passphrase only for the next CA would protect nothing.
 */
export async function openCaKey(keys: CaKeys, location: CaLocation): Promise<Secret> {
  if (keys.passphrase !== undefined) await encryptPlain(keys)
  const stored = loadCaKey(keys.folder, location)
  return isEncrypted(stored) ? decrypt(stored, await obtainPassphrase(keys)) : stored
}

/** The files of new CAs. Their keys are encrypted if there is a passphrase. */
export async function encryptedCaFiles(keys: CaKeys, cas: readonly StorableCa[]): Promise<PkiFiles> {
  const passphrase = cas.some(({ key }) => key !== undefined) ? await verifiedPassphrase(keys) : undefined
  const files: PkiFiles = {}
  for (const { key, ...ca } of cas)
    Object.assign(files, caFiles({ ...ca, key: key && passphrase ? await encrypt(key, passphrase) : key }))
  return files
}

/**
 * Changes the passphrase of all keys from `old` to `keys.passphrase`. Keys that have the new one are skipped, so a
 * second run finishes an interrupted one. Returns whether any key was changed. Throws if `old` does not open the key of
 * a CA that is still `trusted`.
 */
export async function changeCaPassphrase(keys: CaKeys, old: Secret, trusted: readonly CaLocation[]): Promise<boolean> {
  if (keys.passphrase === undefined) throw new Error('the store has no passphrase')
  const passphrase = nonEmpty(await keys.passphrase('make'))
  if (passphrase.reveal() === old.reveal())
    throw usageError(
      'the old and the new passphrase of the CA key are the same',
      'put the new one into the source that tls.pki.passphrase names',
    )
  const outdated = allKeys(keys).filter(({ key }) => !isEncrypted(key) || tryDecrypt(key, passphrase) === undefined)
  // The key of a CA that was replaced long ago may have a third passphrase. Nothing needs that key.
  const opened = outdated.flatMap(({ place, key }) => {
    const plain = isEncrypted(key) ? tryDecrypt(key, old) : key
    return plain === undefined ? [] : [{ place, plain }]
  })
  if (outdated.some(({ place }) => trusted.includes(place) && opened.every((each) => each.place !== place)))
    throw wrongCaPassphrase(old, '--old-passphrase does not open the CA key')
  for (const { place, plain } of opened) await replaceCaKey(keys.folder, place, await encrypt(plain, passphrase))
  return opened.length > 0
}

export function hasUnencryptedCaKey(keys: CaKeys): boolean {
  return allKeys(keys).some(({ key }) => !isEncrypted(key))
}

/** OWASP's figure for PBKDF2 with HMAC-SHA-256 (2023). */
const iterations = 600_000

function isEncrypted(key: Secret): boolean {
  return key.reveal().includes('-----BEGIN ENCRYPTED PRIVATE KEY-----')
}

/** Encrypts all unencrypted keys, also those that an interrupted run has left. */
async function encryptPlain(keys: CaKeys): Promise<void> {
  const plain = allKeys(keys).filter(({ key }) => !isEncrypted(key))
  const passphrase = plain.length === 0 ? undefined : await verifiedPassphrase(keys)
  if (passphrase === undefined) return
  for (const { place, key } of plain) {
    await replaceCaKey(keys.folder, place, await encrypt(key, passphrase))
  }
}

/** The stored keys of all CAs. Missing ones are skipped, as a lost key must not prevent creating the next CA. */
function allKeys({ folder, places }: CaKeys): { place: CaLocation; key: Secret }[] {
  return places.flatMap((location) => {
    try {
      return [{ place: location, key: loadCaKey(folder, location) }]
    } catch {
      return []
    }
  })
}

/**
 * Returns the passphrase after testing it with a key that is already encrypted. If a store had two passphrases, one of
 * its CAs could not be opened.
 */
async function verifiedPassphrase(keys: CaKeys): Promise<Secret | undefined> {
  const encrypted = allKeys(keys).find(({ key }) => isEncrypted(key))
  if (encrypted === undefined) return keys.passphrase && nonEmpty(await keys.passphrase('make'))
  const passphrase = await obtainPassphrase(keys)
  // Throws if the passphrase is wrong.
  decrypt(encrypted.key, passphrase)
  return passphrase
}

async function obtainPassphrase({ folder, passphrase }: CaKeys): Promise<Secret> {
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
  const plain = tryDecrypt(key, passphrase)
  if (plain === undefined) throw wrongCaPassphrase(passphrase, 'it does not open the CA key')
  return plain
}

function tryDecrypt(key: Secret, passphrase: Secret): Secret | undefined {
  try {
    return keyPem(createPrivateKey({ key: key.reveal(), passphrase: passphrase.reveal() }))
  } catch {
    return undefined
  }
}
