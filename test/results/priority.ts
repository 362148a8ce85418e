import { hash } from 'node:crypto'

import type { Results, Test } from './record.ts'

/**
 * Orders the tests for a run that may not reach its end: failures, then new, changed, unstable and skipped tests, then
 * the passes. In each group, the oldest result comes first.
 */
export function byPriority<T extends Test>(tests: readonly T[], results: Results): T[] {
  const rank = ({ id, fileHash }: T): number => {
    const entry = results[id]
    if (entry?.outcome === 'failed') return 0
    return entry?.outcome === 'passed' && entry.fileHash === fileHash ? 2 : 1
  }
  const date = ({ id }: T): string => results[id]?.at ?? ''
  return tests.toSorted((a, b) => rank(a) - rank(b) || date(a).localeCompare(date(b)))
}

/** Shuffles the tests for CI. It cannot commit its results, so `byPriority` would give it the same tests each time. */
export function byCommit<T extends Test>(tests: readonly T[], commit: string): T[] {
  const rank = ({ id }: T): string => hash('sha256', `${commit} ${id}`)
  return tests.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1))
}
