import type { Secret } from '#base/secret.ts'
import type { Passphrase } from '#pki/ca-key.ts'
import type { StateFiles } from '../files.ts'
import type { StateKey } from './keyring.ts'
import type { Manifest, OpenedState } from './stored.ts'

/** Decrypts and encrypts the states of one cluster. The libraries and the passphrase are loaded only on use. */
export interface Vault {
  open(sealed: Buffer): Promise<OpenedState | 'locked' | 'damaged'>
  seal(manifest: Omit<Manifest, 'id'>, files: StateFiles, key: StateKey): Promise<OpenedState>
  /** Returns the key for a first state. Refuses a weak passphrase. */
  newKey(): Promise<StateKey>
}

/** `others`: further passphrases that may open a state. */
export function vaultOf(passphrase: Passphrase, cluster: string, others: readonly Secret[] = []): Vault {
  const passphrases = async (): Promise<Secret[]> => [await passphrase('open'), ...others]
  return {
    open: async (sealed) => (await import('./stored.ts')).openSealed(sealed, passphrases),
    seal: async (manifest, files, key) => (await import('./stored.ts')).sealState(manifest, files, key),
    async newKey() {
      const secret = await passphrase('make')
      const [{ refuseWeak }, { newKey }] = await Promise.all([import('./strength.ts'), import('./keyring.ts')])
      refuseWeak(secret, [cluster])
      return newKey(secret)
    },
  }
}
