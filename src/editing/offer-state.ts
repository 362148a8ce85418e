import { usageError } from '#base/errors.ts'
import { suggestAsIs } from '#base/suggest.ts'
import type { StateOptions } from '#inventory/define.ts'
import type { AskPerson } from '#ui/ask.ts'
import { secretIn } from './answers.ts'

/** For a new inventory: returns the `state` that `--state` names, or offers it if `ask` is given. */
export async function offeredState(
  { state, yes }: { state?: string; yes?: true },
  ask: Pick<AskPerson, 'text'> | undefined,
  print: (line: string) => void,
): Promise<{ state?: StateOptions }> {
  let answer = state ?? (ask === undefined || yes === true ? 'no' : undefined)
  for (;;) {
    answer ??= (await ask?.text(question, '--state'))?.trim() || 'no'
    if (/^no?$/i.test(answer)) return {}
    const passphrase = /^y(es)?$/i.test(answer) ? { env: 'ETCD_STATE_PASSPHRASE' } : secretIn(answer)
    if (passphrase !== undefined) return { state: { passphrase } }
    // The answer may be the passphrase itself, so it is not repeated.
    if (state !== undefined) throw usageError(`--state takes ${choices}`)
    print(`  answer ${choices}`)
    answer = undefined
  }
}

/** The last lines of a command that has written an inventory. */
export function stateAdvice({ state }: { state?: StateOptions }): string {
  if (state === undefined)
    return "to let other controllers take over with a passphrase, add state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } }"
  const { passphrase } = state
  const sourceText = passphrase === 'prompt' ? '' : ` in ${'env' in passphrase ? passphrase.env : passphrase.file}`
  return `the shared state needs a passphrase${sourceText}; to get a good one: ${suggestAsIs`state passphrase --generate`}`
}

const choices = 'yes, no, or the source of the passphrase: prompt, env:NAME or file:PATH'
const question = `Keep an encrypted copy of the CA on the hosts, so that another controller can take over? Answer ${choices} (Enter: no)`
