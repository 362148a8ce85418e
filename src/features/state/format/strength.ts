// The word lists are slow to load, so import this file only when a passphrase is checked.
import { ZxcvbnFactory } from '@zxcvbn-ts/core'
import * as common from '@zxcvbn-ts/language-common'
import * as english from '@zxcvbn-ts/language-en'

import { DeployError, exitCode } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'

/**
 * A passphrase must withstand 10^12 guesses, as root on a host can guess without a limit. With scrypt, that takes one
 * processor thousands of years.
 */
const fewestGuessesLog10 = 12

/** Well-known passphrases, which look strong but are tried first. */
const examples = ['', ' ', '-'].map((between) => ['correct', 'horse', 'battery', 'staple'].join(between))

const estimator = new ZxcvbnFactory({
  dictionary: { ...common.dictionary, ...english.dictionary },
  graphs: common.adjacencyGraphs,
  // Rate only the first 64 characters, as zxcvbn is very slow on a long text.
  maxLength: 64,
})

/**
 * Throws if the passphrase is easy to guess. `related` has words that an attacker knows, such as the cluster's name.
 */
export function refuseWeak(passphrase: Secret, related: readonly string[]): void {
  const words = [...related, 'etcd', 'etcd-deploy', 'state', 'passphrase', 'ETCD_STATE_PASSPHRASE', ...examples]
  if (estimator.check(passphrase.reveal(), words).guessesLog10 >= fewestGuessesLog10) return
  throw new DeployError({
    code: 'passphrase-weak',
    message: 'the passphrase for the shared state is easy to guess, and it protects the key of the CA',
    next: `use a generated one: ${suggest`state passphrase --generate`}`,
    exitCode: exitCode.usage,
  })
}
