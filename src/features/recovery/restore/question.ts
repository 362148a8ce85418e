import type { Session } from '#session/session.ts'

/** What stands directly above a question of a restore, in at most eight lines. */
export interface Consequences {
  source: string
  /** What is lost, with up to three lines of details. */
  lost: readonly [string, ...string[]]
  /** What the user must do before answering, in up to two lines. */
  first: readonly string[]
}

export function printConsequences(
  { emit }: Session,
  { source, lost: [message, ...details], first }: Consequences,
): void {
  const next = [...details, `source: ${source}`, ...first.map((step) => `do first: ${step}`)]
  emit({ type: 'warning', code: 'writes-lost', message, next })
}
