import { combineErrors, DeployError, refusedError, warningOf } from '#base/errors.ts'
import type { Ask, Emit } from './events.ts'
import type { Problem } from './problem.ts'

/** Prints the warnings and throws all errors together. `summary` replaces the message above several errors. */
export function refuse(
  context: { emit: Emit; changed: ReadonlySet<string> },
  problems: readonly Problem[],
  summary?: string,
): void {
  for (const { warning, error } of problems) {
    if (warning !== undefined) context.emit({ type: 'warning', ...warningOf(error) })
  }
  const errors = problems.filter((problem) => problem.warning === undefined).map((problem) => problem.error)
  if (errors.length === 0) return
  const count = `${errors.length} problems${context.changed.size === 0 ? '; nothing was changed' : ''}`
  throw combineErrors(errors, summary ?? count)
}

/**
 * Handles a refusal of the quorum check: asks the user if downtime can be allowed, and throws unless the answer is yes.
 */
export async function refuseUnlessAllowed(ask: Pick<Ask, 'confirm'>, { error, allowedBy }: Problem): Promise<void> {
  if (allowedBy === undefined) throw error
  const { message, host, tried, answered, next } = error
  const reason = answered === undefined ? message : `${message} (${answered})`
  const isAllowed = await ask.confirm(`${reason}. Continue?`, allowedBy).catch((failure: unknown) => {
    if (!(failure instanceof DeployError) || failure.code !== 'input-needed') throw failure
    // There is no terminal to ask on. Report the reason of the refusal, but with the code `input-needed`, on which
    // scripts rely.
    const flag = next.some((line) => line.includes(allowedBy)) ? [] : failure.next
    throw refusedError({ code: failure.code, message, host, tried, answered, next: [...next, ...flag] })
  })
  if (!isAllowed) throw error
}
