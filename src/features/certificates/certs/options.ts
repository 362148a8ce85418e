import { usageError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { parseSecretSource } from '#editing/answers.ts'
import type { LocalSession } from '#session/local-session.ts'
import { daysOf } from '#session/options.ts'

export function daysOption(text: string | undefined, flag: string, least: number): number | undefined {
  if (text === undefined) return undefined
  const days = daysOf(text)
  if (days !== undefined && days >= least) return days
  throw usageError(`${flag}: ${text} is not a whole number of days from ${least} to 36500`)
}

/**
 * Reads a secret from a variable or a file, or asks for it. It is never an argument, which other users could see.
 * `twice` asks again, to catch a typing error in a new password.
 */
export async function secretOption(
  { ask, reveal }: Pick<LocalSession, 'ask' | 'reveal'>,
  optionValue: string | undefined,
  { flag, label, twice = false }: { flag: string; label: string; twice?: boolean },
): Promise<Secret> {
  const source = parseSecretSource(flag, optionValue ?? 'prompt', label)
  if (source.from !== 'prompt') return reveal(source)
  const instead = `use ${flag} file:PATH or ${flag} env:NAME`
  const secret = await ask.secret(label, instead)
  if (!twice || (await ask.secret(`${label}, again`, instead)).reveal() === secret.reveal()) return secret
  throw usageError('the two answers differ; nothing was written')
}
