import { expect, test } from 'vitest'

import { byCommit, byPriority } from '../../results/priority.ts'
import { entry, testsIn } from './samples.ts'

test('failures come first, then the tests without a pass of their present file, then the oldest passes', () => {
  const results = {
    recent: entry({ at: '2026-01-09T00:00:00Z' }),
    old: entry({ at: '2026-01-01T00:00:00Z' }),
    changed: entry({ fileHash: 'earlier' }),
    skipped: entry({ outcome: 'skipped', at: '2026-01-11T00:00:00Z' }),
    failed: entry({ outcome: 'failed' }),
    unstable: entry({ outcome: 'unstable', at: '2026-01-09T12:00:00Z' }),
  }
  const ordered = byPriority([...testsIn(results), { id: 'never' }], results)
  expect(ordered.map(({ id }) => id).join(' ')).toBe('failed never unstable changed skipped old recent')
})

const tests = Array.from({ length: 20 }, (_, index) => ({ id: `full ${index}` }))

test('the commit alone decides the order in CI, which has each test once', () => {
  const ordered = byCommit(tests, '7cb0582a')
  expect(ordered.toSorted((a, b) => tests.indexOf(a) - tests.indexOf(b))).toEqual(tests)
  expect(byCommit(tests.toReversed(), '7cb0582a')).toEqual(ordered)
})

test('each test comes first for some commit', () => {
  const first = Array.from({ length: 200 }, (_, commit) => byCommit(tests, commit.toString(16))[0])
  expect(new Set(first)).toEqual(new Set(tests))
})
