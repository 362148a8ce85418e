import { randomInt } from 'node:crypto'

import zxcvbn from 'zxcvbn'

import { DeployError, exitCode } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'

/** Root on a host can guess without a limit. With scrypt, 10^12 guesses take thousands of years of one processor. */
const fewestGuessesLog10 = 12

/** Famous enough to be tried first, although they look strong. */
const examples = ['', ' ', '-'].map((between) => ['correct', 'horse', 'battery', 'staple'].join(between))

/** `related`: words that an attacker knows, such as the name of the cluster. */
export function refuseWeak(passphrase: Secret, related: readonly string[]): void {
  const words = [...related, 'etcd', 'etcd-deploy', 'state', 'passphrase', 'ETCD_STATE_PASSPHRASE', ...examples]
  // The estimate takes very long for a long text.
  if (zxcvbn(passphrase.reveal().slice(0, 64), words).guesses_log10 >= fewestGuessesLog10) return
  throw new DeployError({
    code: 'passphrase-weak',
    message: 'the passphrase for the shared state is easy to guess, and it protects the key of the CA',
    next: `use a generated one: ${suggest`state passphrase --generate`}`,
    exitCode: exitCode.usage,
  })
}

/** Has 100 bits, and no characters that look like others. */
export function generatedPassphrase(): Secret {
  const alphabet = 'abcdefghijkmnpqrstuvwxyz23456789'
  const group = (): string => Array.from({ length: 4 }, () => alphabet[randomInt(alphabet.length)]).join('')
  return new Secret(Array.from({ length: 5 }, group).join('-'))
}
