import { usageError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { sourceOf } from '#editing/answers.ts'
import type { LocalSession } from '#session/local-session.ts'
import { daysOf } from '#session/options.ts'

export function daysOption(text: string | undefined, flag: string, least: number): number | undefined {
  if (text === undefined) return undefined
  const days = daysOf(text)
  if (days !== undefined && days >= least) return days
  throw usageError(`${flag}: ${text} is not a whole number of days from ${least} to 36500`)
}

/**
 * Reads a secret from a variable or a file, or asks for it: other users could read an argument. `twice` asks again, so
 * that a new password has no typing error.
 */
export async function secretOption(
  { ask, reveal }: Pick<LocalSession, 'ask' | 'reveal'>,
  given: string | undefined,
  { flag, label, twice = false }: { flag: string; label: string; twice?: boolean },
): Promise<Secret> {
  const source = sourceOf(flag, given ?? 'prompt', label)
  if (source.from !== 'prompt') return reveal(source)
  const instead = `use ${flag} file:PATH or ${flag} env:NAME`
  const secret = await ask.secret(label, instead)
  if (!twice || (await ask.secret(`${label}, again`, instead)).reveal() === secret.reveal()) return secret
  throw usageError('the two answers differ; nothing was written')
}
