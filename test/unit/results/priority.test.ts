import { expect, onTestFinished, test, vi } from 'vitest'

import { runFiles } from '../../gate/schedule.ts'
import { everyCommand, fullFiles, labTests, type LabTest } from '../../gate/tiers.ts'
import { runsBetween } from '../../results/ci-run.ts'
import { byPriority } from '../../results/priority.ts'
import { readResults, type Results } from '../../results/record.ts'
import { labSeconds } from '../../results/shards.ts'
import { allPassed, entry, testsIn } from './samples.ts'

test('failures come first, then changed files for a third of the time, then the oldest passes', () => {
  const results = {
    recent: entry({ at: '2026-01-09T00:00:00Z' }),
    old: entry({ at: '2026-01-01T00:00:00Z' }),
    changed1: entry({ fileHash: 'earlier' }),
    changed2: entry({ fileHash: 'earlier' }),
    changed3: entry({ fileHash: 'earlier' }),
    failed: entry({ outcome: 'failed' }),
    unstable: entry({ outcome: 'unstable', at: '2026-01-09T12:00:00Z' }),
  }
  const ordered = byPriority([...testsIn(results), { id: 'never' }], results, { seconds: 1000 })
  expect(ordered.map(({ id }) => id).join(' ')).toBe('failed unstable changed1 changed2 never old recent changed3')
})

test('the number of a run of CI grows by one, however many commits it tests', () => {
  const minutes = [[0], [90, 95, 100, 101, 160], [240], [2000, 2001]]
  const historyAt = (run: number): number[] => minutes.slice(0, run + 1).flatMap((each) => each.map((at) => at * 60))
  expect(minutes.map((_, run) => runsBetween(historyAt(run)))).toEqual([0, 1, 2, 3])
})

/** The time that .ci/run leaves to the lab files: `npm test` takes 11 minutes, and the tests as a user 15. */
const ciSeconds = (76 - 11 - 15) * 60
const files = labTests('full', fullFiles()).filter(({ file }) => file !== everyCommand.file)

test.for([
  ['all have passed', {}],
  ['all have changed', { fileHash: 'earlier' }],
  ['all are unstable', { outcome: 'unstable' }],
] as const)('six runs of CI reach all lab files at their recorded times, if %s', async ([, changes]) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  // Failures are left out, as CI is red while there are any.
  const recorded = readResults()
  const results = Object.fromEntries(
    Object.entries(allPassed(files)).map(([id, pass]) => [
      id,
      { ...pass, seconds: labSeconds([{ id }], recorded), ...changes },
    ]),
  )
  const open = new Set(files.map(({ file }) => file))
  for (let ciRun = 13; ciRun < 19; ciRun++) {
    const reached = await reachedInTime(byPriority(files, results, { seconds: 2 * ciSeconds, ciRun }), results)
    expect(reached.filter((file) => open.delete(file))).not.toEqual([])
  }
  expect([...open]).toEqual([])
})

/** Runs the real scheduler on two labs, with a simulated clock. */
async function reachedInTime(tests: readonly LabTest[], results: Results): Promise<string[]> {
  const time = new AbortController()
  setTimeout(() => time.abort(), ciSeconds * 1000)
  const times = new Map(tests.map(({ id, file }) => [file, results[id]?.seconds ?? 0]))
  const outcome = runFiles([...times.keys()], {
    labs: [1, 2],
    timeIsUp: time.signal,
    async run(file) {
      const seconds = times.get(file) ?? 0
      await new Promise((resolve) => setTimeout(resolve, seconds * 1000))
      return time.signal.aborted ? undefined : { file, seconds, passed: 1, failed: 0, skipped: 0, tests: [] }
    },
  })
  await vi.runAllTimersAsync()
  return (await outcome).results.map(({ file }) => file)
}
