import { randomInt } from 'node:crypto'

import { Secret } from '#base/secret.ts'

/** A random passphrase of 100 bits, without characters that are easily confused. */
export function generatedPassphrase(): Secret {
  const alphabet = 'abcdefghijkmnpqrstuvwxyz23456789'
  const group = (): string => Array.from({ length: 4 }, () => alphabet[randomInt(alphabet.length)]).join('')
  return new Secret(Array.from({ length: 5 }, group).join('-'))
}
