import { expect } from 'vitest'

import { reportLine } from './report.ts'
import type { Report } from './report.ts'

export interface Allowed {
  /** The number of writes, and of reads, that may fail on all endpoints for 5 s. The default is 0. */
  failed?: number
  longestGapMs?: number
}

/**
 * Expects that no data was lost, all reads are linearizable, all members are equal and the cluster was always available. Prints the
 * report in one line.
 */
export function expectUnharmed(report: Report, { failed = 0, longestGapMs = Infinity }: Allowed = {}): void {
  const line = reportLine(report)
  console.log(line)
  expect(report.problems, [line, ...report.problems].join('\n')).toEqual([])
  expect(report.acknowledged, line).toBeGreaterThan(0)
  expect(report.puts, line).toBeGreaterThan(0)
  expect(report.reads, line).toBeGreaterThan(0)
  expect(report.failed, `${line}\n${report.errors.join('\n')}`).toBeLessThanOrEqual(failed)
  expect(report.unreadable, line).toBeLessThanOrEqual(failed)
  expect(report.longestGapMs, line).toBeLessThanOrEqual(longestGapMs)
}
