import { whyOpen, type Results, type Test } from './record.ts'

/** The last line of a long run. */
export function standingLine(tests: readonly Test[], results: Results, source: string, nowMs = Date.now()): string {
  const current = tests.filter((test) => whyOpen(test, results, source) === undefined)
  const counted = `${current.length} of ${tests.length} tests have a pass that counts for this source (${source})`
  const passes = tests.flatMap(({ id }) => (results[id]?.outcome === 'passed' ? Date.parse(results[id].at) : []))
  if (passes.length === 0) return `${counted}.`
  const hours = Math.round((nowMs - Math.min(...passes)) / 3_600_000)
  return `${counted}; the oldest pass on any source is ${hours < 48 ? `${hours} h` : `${Math.round(hours / 24)} days`} old.`
}

/** Lists what keeps this source from a release. `required` has the tests of each npm script. */
export function releaseBlockers(required: Record<string, readonly Test[]>, results: Results, source: string): string[] {
  const missing = Object.entries(required).flatMap(([script, tests]) => {
    const open = tests.filter((test) => whyOpen(test, results, source) !== undefined)
    if (open.length === 0) return []
    const reasons = [...Map.groupBy(open, (test) => whyOpen(test, results, source))].map(([why, group]) => {
      const named = group.slice(0, maxNamed).map(({ id }) => id)
      return `  ${why}: ${named.join(', ')}${group.length > maxNamed ? `, and ${group.length - maxNamed} more` : ''}`
    })
    return [`${open.length} of ${tests.length} are missing: npm run ${script}`, ...reasons]
  })
  return [...missing, ...unlistedBlockers(Object.values(required).flat(), results)]
}

const maxNamed = 10

/** No run can replace the result of a test that was renamed, deleted or never committed, so a person must decide. */
function unlistedBlockers(tests: readonly Test[], results: Results): string[] {
  const listed = new Set(tests.map(({ id }) => id))
  const open = Object.entries(results).filter(([id, { outcome }]) => !listed.has(id) && outcome !== 'passed')
  if (open.length === 0) return []
  return [
    'These tests have not passed, and no longer exist under their names:',
    ...open.map(([id, { outcome, commit }]) => `  ${id}: ${outcome} on ${commit}`),
    '  Restore each test and run it. If another test covers its case now, run that one instead.',
    '  When it passes, delete the old line from test/results/latest.jsonl, and name the new test in the commit.',
  ]
}

/** Returns the passes that count although the source has changed since, by their commit. */
export function olderPasses(tests: readonly Test[], results: Results, source: string): Map<string, Test[]> {
  const older = tests.filter(
    (test) => whyOpen(test, results, source) === undefined && results[test.id]?.source !== source,
  )
  return Map.groupBy(older, ({ id }) => results[id]?.commit ?? '')
}
