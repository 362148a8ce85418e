import { expect, test } from 'vitest'
import { repeatFailed } from '../../gate/repeat.ts'
import type { FileResult } from '../../gate/reporter.ts'
import { total } from '../../gate/stage.ts'

function result(file: string, passed: number, failed: number): FileResult {
  return { file, passed, failed, skipped: 0, seconds: 1, skippedTests: [] }
}

test.each([
  { name: 'a file that passes then', again: [result('b', 3, 0)], failed: 0, unstable: ['b'] },
  { name: 'a file that fails again', again: [result('b', 2, 1)], failed: 1, unstable: [] },
  { name: 'a repetition that runs no test', again: [result('b', 0, 0)], failed: 1, unstable: [] },
])('$name', async ({ again, failed, unstable }) => {
  const ran: string[] = []
  const repeated = await repeatFailed([result('a', 2, 0), result('b', 2, 1)], (file) => {
    ran.push(file)
    return Promise.resolve(again)
  })
  expect(ran).toEqual(['b'])
  expect(repeated.unstable).toEqual(unstable)
  expect(total(repeated.results)).toEqual({ passed: 5 - failed, failed, skipped: 0 })
})

test('an error that belongs to no file is not repeated', async () => {
  const { results } = await repeatFailed([result('', 0, 1)], () => expect.fail())
  expect(total(results).failed).toBe(1)
})
