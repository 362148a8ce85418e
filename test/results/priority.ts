import type { Results, Test } from './record.ts'
import { inShard, labSeconds } from './shards.ts'

export interface Limits {
  /** The time of all labs together. */
  seconds: number
  /** The number of a run whose results are thrown away. */
  ciRun?: number | undefined
}

/** This many successive runs of CI reach all tests. */
const ciCycle = 6

/**
 * Orders the tests for a run that may not reach its end: failures, then changed, unstable and skipped files for at most
 * a third of the time, then the oldest passes. CI would find the same oldest passes each time, so each run begins them
 * with another shard, and keeps the time for it.
 */
export function byPriority<T extends Test>(tests: readonly T[], results: Results, { seconds, ciRun }: Limits): T[] {
  const oldest = tests.toSorted((a, b) => (results[a.id]?.at ?? '').localeCompare(results[b.id]?.at ?? ''))
  const failures = oldest.filter(({ id }) => results[id]?.outcome === 'failed')
  const due = ciRun === undefined ? [] : inShard(tests, results, { number: (ciRun % ciCycle) + 1, of: ciCycle })
  const doubtful: T[] = []
  for (const test of oldest) {
    const { outcome = 'passed', fileHash } = results[test.id] ?? {}
    if (outcome === 'failed' || (outcome === 'passed' && fileHash === test.fileHash)) continue
    const planned = labSeconds([...new Set([...failures, ...doubtful, test, ...due])], results)
    if (labSeconds([...doubtful, test], results) <= seconds / 3 && planned <= usable * seconds) doubtful.push(test)
  }
  const packed = [failures, doubtful, due].flatMap((group) => withoutGaps(group, results))
  return [...new Set([...packed, ...oldest])]
}

/** Labs wait for each other, and a file that the limit cuts off counts for nothing. */
const usable = 0.85

/** Labs are idle before a test that runs alone, and beside a long one at the end. */
function withoutGaps<T extends Test>(tests: readonly T[], results: Results): T[] {
  return tests
    .toSorted((a, b) => labSeconds([b], results) - labSeconds([a], results))
    .toSorted((a, b) => Number(b.isAlone ?? false) - Number(a.isAlone ?? false))
}
