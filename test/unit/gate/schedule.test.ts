import { setImmediate as tick } from 'node:timers/promises'

import { expect, test } from 'vitest'

import type { FileResult } from '../../gate/reporter.ts'
import { incompleteFiles, runFiles } from '../../gate/schedule.ts'
import { outcomeOf, total } from '../../gate/stage.ts'

type Counts = [passed: number, failed: number, skipped?: number] | 'ended'

/** Each file gives its answers in turn, and passes without one. `log` has each start, with the files that ran meanwhile. */
async function run(files: string[], answers: Record<string, Counts[]> = {}, timeIsUpAfter?: string) {
  const time = new AbortController()
  const log: { file: string; lab: number; beside: Set<string> }[] = []
  const running = new Set<(typeof log)[number]>()
  const outcome = await runFiles(files, {
    labs: [1, 2],
    timeIsUp: time.signal,
    async run(file, lab): Promise<FileResult | undefined> {
      const entry = { file, lab, beside: new Set([...running].map((other) => other.file)) }
      for (const other of running) other.beside.add(file)
      log.push(entry)
      running.add(entry)
      for (let left = file.startsWith('slow') ? 20 : 1; left > 0; left--) await tick()
      running.delete(entry)
      if (file === timeIsUpAfter) time.abort()
      const counts = answers[file]?.shift() ?? [1, 0]
      if (counts === 'ended') return undefined
      return { file, passed: counts[0], failed: counts[1], skipped: counts[2] ?? 0, seconds: 1, tests: [] }
    },
  })
  return { ...outcome, ...total(outcome.results), log }
}

test('a free lab takes the next file', async () => {
  const { log, passed } = await run(['slow', 'a', 'b'])
  expect(log.map(({ file, lab }) => `${file} ${lab}`)).toEqual(['slow 1', 'a 2', 'b 2'])
  expect(passed).toBe(3)
})

test('a file for the first lab waits for it, and one that needs an idle machine runs alone', async () => {
  const { log } = await run(['slow', 'demo.first-lab.test.ts', 'a', 'disk.alone.test.ts'])
  expect(log.at(-1)).toEqual({ file: 'disk.alone.test.ts', lab: 1, beside: new Set() })
  expect(log.slice(0, -1).map(({ file, lab }) => `${file} ${lab}`)).toEqual([
    'slow 1',
    'a 2',
    'demo.first-lab.test.ts 1',
  ])
})

test.each<{ name: string; again: Counts; failed: number; unstable: string[] }>([
  { name: 'passes then is unstable', again: [3, 0], failed: 0, unstable: ['b'] },
  { name: 'fails again fails the run', again: [2, 1], failed: 1, unstable: [] },
  { name: 'then runs no test fails the run', again: [0, 0], failed: 1, unstable: [] },
  { name: 'is then ended fails the run', again: 'ended', failed: 1, unstable: [] },
])('a failed file is repeated once, alone, and if it $name', async ({ again, failed, unstable }) => {
  const outcome = await run(['slow', 'b', 'c'], { b: [[2, 1], again] })
  expect(outcome.log.map(({ file }) => file)).toEqual(['slow', 'b', 'b', 'c'])
  expect(outcome.log[2]?.beside).toEqual(new Set())
  expect(outcome).toMatchObject({ passed: 5 - failed, failed, unstable, notRun: [] })
})

test('when the time is up, only a failed file is still repeated, and the others are listed', async () => {
  const outcome = await run(['slow', 'b', 'c'], { slow: ['ended'], b: [[0, 1]] }, 'b')
  expect(outcome).toMatchObject({ passed: 1, failed: 0, unstable: ['b'], notRun: ['slow', 'c'] })
})

test('a shard is incomplete if a file was not run, has no test, or has skipped one', async () => {
  const outcome = await run(['whole', 'ended', 'empty', 'partly'], {
    ended: ['ended'],
    empty: [[0, 0]],
    partly: [[5, 0, 1]],
  })
  expect(incompleteFiles(outcome)).toEqual(['ended', 'empty', 'partly'])
})

test.for([
  [{}, false, 'passed'],
  [{}, true, 'unstable'],
  [{ failed: 1, skipped: 1 }, false, 'failed'],
  [{ skipped: 1 }, false, 'skipped'],
  [{ skipped: 1 }, true, 'failed'],
] as const)('a file with %o, repeated: %s, is recorded as %s', ([counts, isRepetition, outcome]) => {
  expect(outcomeOf({ passed: 3, failed: 0, skipped: 0, ...counts }, isRepetition)).toBe(outcome)
})
