import { usageError } from '#base/errors.ts'
import type { RevealSecret, SecretSource } from '#inventory/model.ts'
import type { Passphrase } from './ca-key.ts'

/** The passphrase for CA keys, from its source in the inventory. A new one must be typed twice. */
export function passphraseFrom(source: SecretSource | undefined, reveal: RevealSecret): Passphrase | undefined {
  if (source === undefined) return undefined
  return async (purpose) => {
    const passphrase = await reveal(source)
    if (purpose === 'open' || source.from !== 'prompt') return passphrase
    const again = await reveal({ ...source, label: `${source.label}, again` })
    if (again.reveal() === passphrase.reveal()) return passphrase
    throw usageError('the two passphrases differ; nothing was changed')
  }
}
