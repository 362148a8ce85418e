import { resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import type { LocalSession } from '#session/local-session.ts'
import { daysOf } from '#session/options.ts'

export function daysOption(text: string | undefined, flag: string, least: number): number | undefined {
  if (text === undefined) return undefined
  const days = daysOf(text)
  if (days !== undefined && days >= least) return days
  throw usageError(`${flag}: ${text} is not a whole number of days from ${least} to 36500`)
}

/** The values of `--password-env` and `--password-file`, or of `--passphrase-env` and `--passphrase-file`. */
export interface SecretFlags {
  flag: '--password' | '--passphrase'
  env: string | undefined
  file: string | undefined
}

/**
 * Reads a secret from a variable or a file, or asks for it: other users could read an argument. `twice` asks again, so
 * that a new password has no typing error.
 */
export async function secretOption(
  { ask, reveal }: Pick<LocalSession, 'ask' | 'reveal'>,
  { flag, env, file }: SecretFlags,
  { label, twice = false }: { label: string; twice?: boolean },
): Promise<Secret> {
  if (env !== undefined && file !== undefined) throw usageError(`use either ${flag}-env or ${flag}-file, not both`)
  if (env !== undefined) return reveal({ from: 'env', name: env })
  if (file !== undefined) return reveal({ from: 'file', path: resolve(file) })
  const instead = `use ${flag}-file FILE or ${flag}-env VARIABLE`
  const secret = await ask.secret(label, instead)
  if (!twice || (await ask.secret(`${label}, again`, instead)).reveal() === secret.reveal()) return secret
  throw usageError('the two answers differ; nothing was written')
}
