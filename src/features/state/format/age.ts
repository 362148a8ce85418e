import { Decrypter, Encrypter } from 'age-encryption'

export interface AgeJob {
  does: 'encrypt' | 'decrypt'
  bytes: Uint8Array
  passphrase: string
  workFactor: number
}

export type AgeResult = Uint8Array | 'locked' | 'damaged'

/** Encrypts or decrypts bytes with a passphrase, in the format of the tool age. */
export async function runAge({ does, bytes, passphrase, workFactor }: AgeJob): Promise<AgeResult> {
  if (does === 'decrypt') return decrypt(bytes, passphrase)
  const encrypter = new Encrypter()
  encrypter.setPassphrase(passphrase)
  encrypter.setScryptWorkFactor(workFactor)
  return encrypter.encrypt(bytes)
}

async function decrypt(sealed: Uint8Array, passphrase: string): Promise<AgeResult> {
  const decrypter = new Decrypter()
  decrypter.addPassphrase(passphrase)
  let failure: AgeResult = 'damaged'
  // Tell a wrong passphrase from a damaged file. The library's errors differ only in their text, but it tries this
  // second identity only if the passphrase does not fit.
  decrypter.addIdentity({
    unwrapFileKey() {
      failure = 'locked'
      return null
    },
  })
  return decrypter.decrypt(sealed).catch((error: unknown) => {
    // A lack of memory is not reported as a damaged file.
    if (error instanceof RangeError) throw error
    return failure
  })
}
