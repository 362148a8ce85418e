import type { Entry, Results, Test } from '../../results/record.ts'

export const source = 'now'

/** A pass of 100 s on the present source, unless `changes` says otherwise. */
export function entry(changes: Partial<Entry> = {}): Entry {
  return { outcome: 'passed', seconds: 100, at: '2026-01-10T00:00:00Z', commit: 'c', source, ...changes }
}

export function allPassed(tests: readonly Test[]): Results {
  return Object.fromEntries(tests.map(({ id, fileHash }) => [id, entry(fileHash === undefined ? {} : { fileHash })]))
}

export function testsIn(results: Results): Test[] {
  return Object.keys(results).map((id) => ({ id }))
}
