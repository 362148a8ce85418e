import { combineErrors, warningOf } from '#base/errors.ts'
import type { Emit } from './events.ts'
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
