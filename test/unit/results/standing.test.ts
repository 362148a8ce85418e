import { describe, expect, test } from 'vitest'

import manifest from '../../../package.json' with { type: 'json' }
import type { Entry } from '../../results/record.ts'
import { requiredTests } from '../../results/required.ts'
import { olderPasses, releaseBlockers, standingLine } from '../../results/standing.ts'
import { allPassed, entry, source, testsIn } from './samples.ts'

const required = requiredTests()
const all = Object.values(required).flat()
const passed = allPassed(all)

test('a source on which all tests have passed may be released', () => {
  expect(Object.keys(passed)).toHaveLength(all.length)
  expect(releaseBlockers(required, passed, source)).toEqual([])
})

describe.for([
  ['test:full -- --resume', 'without-hosts programs'],
  ['test:full -- --resume', 'full cluster/up'],
  ['test:faults -- --resume', 'faults restart · kill'],
  ['test:release -- --resume', 'release packaging/installed.release'],
  ['test:release -- --resume', 'bullseye cluster/up'],
  ['test:release -- --resume', 'release-faults restart · none'],
  ['test:simulation -- --wide', 'wide upgrade'],
  ['test:life -- --steps 50', 'life walk'],
] as const)('one result of %s blocks the release: %s', ([script, id]) => {
  test.for<[string, Partial<Entry> | undefined]>([
    ['never run', undefined],
    ['failed', { outcome: 'failed' }],
    ['skipped', { outcome: 'skipped' }],
    ['passed only when repeated', { outcome: 'unstable' }],
    ['passed on another source', { source: 'earlier', version: '0.1.0' }],
    ['changed since it passed', { fileHash: 'earlier' }],
  ])('%s', ([why, changes]) => {
    const { [id]: own, ...others } = passed
    const results = { ...others, ...(changes && { [id]: entry({ ...own, ...changes }) }) }
    expect(releaseBlockers(required, results, source)).toEqual([
      `1 of ${required[script]?.length} are missing: npm run ${script}`,
      `  ${why}: ${id}`,
    ])
  })
})

test.for(['failed', 'unstable', 'skipped'] as const)(
  'the result "%s" of a test that is no longer listed blocks the release, but a pass does not',
  (outcome) => {
    const results = { ...passed, 'wide renamed': entry({ outcome }), 'full deleted': entry() }
    expect(releaseBlockers(required, results, source)).toEqual([
      expect.stringContaining('no longer exist'),
      `  wide renamed: ${outcome} on c`,
      expect.stringContaining('Restore each test'),
      expect.stringContaining('delete the old line from test/results/latest.jsonl'),
    ])
  },
)

test('after a fix, only test:full begins again, and the other passes of this version are listed', () => {
  const results = Object.fromEntries(
    Object.entries(passed).map(([id, own]) => [id, { ...own, version: manifest.version }]),
  )
  const [full = [], ...others] = Object.values(required)
  expect(releaseBlockers(required, results, 'fixed')).toEqual([
    `${full.length} of ${full.length} are missing: npm run test:full -- --resume`,
    expect.stringContaining('passed on another source'),
  ])
  expect(olderPasses(all, results, 'fixed')).toEqual(new Map([['c', others.flat()]]))
  expect(olderPasses(all, results, source).size).toBe(0)
})

test('the last line counts the passes on this source, and dates the oldest pass', () => {
  const results = {
    a: entry(),
    b: entry({ source: 'earlier', at: '2026-01-07T00:00:00Z' }),
    c: entry({ outcome: 'skipped', at: '2026-01-01T00:00:00Z' }),
  }
  expect(standingLine([...testsIn(results), { id: 'new' }], results, source, Date.parse('2026-01-11'))).toBe(
    '1 of 4 tests have a pass that counts for this source (now); the oldest pass on any source is 4 days old.',
  )
})
