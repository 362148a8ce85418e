import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto'

import { Decrypter, Encrypter, Stanza } from 'age-encryption'

import { Secret } from '#base/secret.ts'

/**
 * The file key of age, and the part of the header that wraps it with a passphrase. All states have the same until the
 * passphrase changes, so a run derives one key, however many states it reads and writes. age encrypts each file with
 * its own key, from this one and a nonce.
 */
export interface StateKey {
  fileKey: Secret<Uint8Array>
  stanza: Stanza
}

/** `locked`: the file has another passphrase. `damaged`: it is no age file with a passphrase, or it was changed. */
export type Unsealed = { plain: Buffer; key: StateKey } | 'locked' | 'damaged'

/**
 * This is the default of the age format, at which each guess needs 256 MiB of memory. A higher factor is refused,
 * because a header could otherwise exhaust the controller.
 */
const usualWorkFactor = 18

/** Wraps a new file key with the passphrase, as the scrypt recipient of age does. */
export async function newKey(passphrase: Secret, workFactor = usualWorkFactor): Promise<StateKey> {
  const [salt, fileKey] = [randomBytes(16), randomBytes(16)]
  const cipher = createCipheriv(algorithm, await derive(passphrase, salt, workFactor), nonce, { authTagLength: 16 })
  const body = Buffer.concat([cipher.update(fileKey), cipher.final(), cipher.getAuthTag()])
  const args = ['scrypt', salt.toString('base64').replaceAll('=', ''), String(workFactor)]
  return { fileKey: new Secret(fileKey), stanza: new Stanza(args, body) }
}

export async function seal(plain: Buffer, { fileKey, stanza }: StateKey): Promise<Buffer> {
  const encrypter = new Encrypter()
  encrypter.addRecipient({
    wrapFileKey(chosen) {
      chosen.set(fileKey.reveal())
      return [stanza]
    },
  })
  const sealed = await encrypter.encrypt(plain)
  // The library does not promise to use the replaced key. If it did not, no passphrase would open the file.
  const decrypter = new Decrypter()
  decrypter.addIdentity({ unwrapFileKey: () => fileKey.reveal() })
  await decrypter.decrypt(sealed)
  return Buffer.from(sealed)
}

/** Returns the content only after all of it is authenticated. `passphrases` is called only for a well-formed header. */
export async function unseal(sealed: Buffer, passphrases: () => Promise<readonly Secret[]>): Promise<Unsealed> {
  const stanza = stanzaOf(sealed)
  if (stanza === undefined) return 'damaged'
  for (const passphrase of await passphrases()) {
    const fileKey = await unwrap(stanza, passphrase)
    if (fileKey === undefined) continue
    const decrypter = new Decrypter()
    decrypter.addIdentity({ unwrapFileKey: () => fileKey })
    const plain = await decrypter.decrypt(sealed).catch(() => undefined)
    return plain === undefined
      ? 'damaged'
      : { plain: Buffer.from(plain), key: { fileKey: new Secret(fileKey), stanza } }
  }
  return 'locked'
}

const algorithm = 'chacha20-poly1305'
const nonce = Buffer.alloc(12)

const header =
  /^age-encryption\.org\/v1\n-> scrypt ([A-Za-z\d+/]{22}) ([1-9]\d?)\n([A-Za-z\d+/]{43})\n--- [A-Za-z\d+/]{43}\n/

/**
 * Accepts only a file that is encrypted with a passphrase, as anyone can encrypt for a public key. The header is parsed
 * here, because the library would read one of any length.
 */
function stanzaOf(sealed: Buffer): Stanza | undefined {
  const [, salt = '', workFactor = '', body] = header.exec(sealed.toString('latin1', 0, 200)) ?? []
  if (body === undefined || Number(workFactor) > usualWorkFactor) return undefined
  return new Stanza(['scrypt', salt, workFactor], Buffer.from(body, 'base64'))
}

async function unwrap(
  { args: [, salt = '', workFactor], body }: Stanza,
  passphrase: Secret,
): Promise<Buffer | undefined> {
  const key = await derive(passphrase, Buffer.from(salt, 'base64'), Number(workFactor))
  const decipher = createDecipheriv(algorithm, key, nonce, { authTagLength: 16 }).setAuthTag(body.subarray(16))
  try {
    return Buffer.concat([decipher.update(body.subarray(0, 16)), decipher.final()])
  } catch {
    return undefined
  }
}

const derived = new Map<string, Promise<Buffer>>()

/** The scrypt of the library is written in JavaScript. It is slower, and would block the keep-alives of the locks. */
function derive(passphrase: Secret, salt: Buffer, workFactor: number): Promise<Buffer> {
  const name = `${workFactor} ${salt.toString('hex')} ${passphrase.reveal()}`
  const labelled = Buffer.concat([Buffer.from('age-encryption.org/v1/scrypt'), salt])
  const options = { N: 2 ** workFactor, r: 8, p: 1, maxmem: 2 ** (usualWorkFactor + 11) }
  const key =
    derived.get(name) ??
    new Promise<Buffer>((resolve, reject) => {
      scrypt(passphrase.reveal(), labelled, 32, options, (error, bytes) => (error ? reject(error) : resolve(bytes)))
    })
  derived.set(name, key)
  return key
}
