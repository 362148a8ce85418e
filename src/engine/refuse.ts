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

/** Throws a refusal of the quorum check, unless the user may allow the downtime, and does. */
export async function refuseUnlessAllowed(ask: Pick<Ask, 'confirm'>, { error, allowedBy }: Problem): Promise<void> {
  if (allowedBy === undefined) throw error
  const { message, host, tried, answered, next } = error
  const isAllowed = await ask.confirm(`${message} (${answered}). Continue?`, allowedBy).catch((failure: unknown) => {
    if (!(failure instanceof DeployError) || failure.code !== 'input-needed') throw failure
    // The reader needs the reason first, while scripts rely on the code of a question without a terminal.
    const flag = next.some((line) => line.includes(allowedBy)) ? [] : failure.next
    throw refusedError({ code: failure.code, message, host, tried, answered, next: [...next, ...flag] })
  })
  if (!isAllowed) throw error
}
