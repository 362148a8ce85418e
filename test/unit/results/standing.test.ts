import { describe, expect, test } from 'vitest'

import type { Entry } from '../../results/record.ts'
import { requiredTests } from '../../results/required.ts'
import { releaseBlockers, standingLine } from '../../results/standing.ts'
import { allPassed, entry, source, testsIn } from './samples.ts'

const required = requiredTests()
const all = Object.values(required).flat()
const passed = allPassed(all)

test('a source on which all tests have passed may be released', () => {
  expect(Object.keys(passed)).toHaveLength(all.length)
  expect(releaseBlockers(required, passed, source)).toEqual([])
})

describe.for([
  ['test:full', 'without-hosts programs'],
  ['test:full', 'full cluster/up'],
  ['test:faults', 'faults restart · kill'],
  ['test:release', 'release packaging/installed.release'],
  ['test:release', 'bullseye cluster/up'],
  ['test:release', 'release-faults restart · none'],
] as const)('one result of %s blocks the release: %s', ([script, id]) => {
  test.for<[string, Partial<Entry> | undefined]>([
    ['never run', undefined],
    ['failed', { outcome: 'failed' }],
    ['skipped', { outcome: 'skipped' }],
    ['passed only when repeated', { outcome: 'unstable' }],
    ['passed on another source', { source: 'earlier' }],
    ['changed since it passed', { fileHash: 'earlier' }],
  ])('%s', ([why, changes]) => {
    const { [id]: own, ...others } = passed
    const results = { ...others, ...(changes && { [id]: entry({ ...own, ...changes }) }) }
    expect(releaseBlockers(required, results, source)).toEqual([
      `1 of ${required[script]?.length} are missing: npm run ${script} -- --resume`,
      `  ${why}: ${id}`,
    ])
  })
})

test('the last line counts the passes on this source, and dates the oldest pass', () => {
  const results = {
    a: entry(),
    b: entry({ source: 'earlier', at: '2026-01-07T00:00:00Z' }),
    c: entry({ outcome: 'skipped', at: '2026-01-01T00:00:00Z' }),
  }
  expect(standingLine([...testsIn(results), { id: 'new' }], results, source, Date.parse('2026-01-11'))).toBe(
    '1 of 4 tests have passed on this source (now); the oldest pass on any source is 4 days old.',
  )
})
