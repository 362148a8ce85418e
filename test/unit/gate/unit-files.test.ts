import { expect, test, vi } from 'vitest'

import type { FileResult } from '../../gate/reporter.ts'
import { total } from '../../gate/stage.ts'
import { runUnitFiles } from '../../gate/unit-files.ts'

const result = (file: string, failed = 0): FileResult => ({
  file,
  seconds: 1,
  passed: 2 - failed,
  failed,
  skipped: 0,
  tests: [],
})

async function runWith(first: FileResult[], again: (file: string) => FileResult[], once = false) {
  vi.spyOn(console, 'log').mockImplementation(() => {})
  const { results, unstable } = await runUnitFiles(async ([file]) => (file === undefined ? first : again(file)), once)
  return { ...total(results), unstable }
}
const passes = (file: string): FileResult[] => [result(file)]

test('a file of unit tests that passes at the second try is listed as unstable, and counts once', async () => {
  expect(await runWith([result('a'), result('b', 1)], passes)).toMatchObject({ passed: 4, failed: 0, unstable: ['b'] })
})

test.for<[string, FileResult[], (file: string) => FileResult[], boolean?]>([
  ['it fails again', [result('a', 1)], (file) => [result(file, 1)]],
  ['its repetition has an error outside the tests', [result('a', 1)], (file) => [result(file), result('', 1)]],
  ['it belongs to no file', [result('', 1)], passes],
  ['many files fail', ['a', 'b', 'c', 'd', 'e', 'f'].map((file) => result(file, 1)), passes],
  ['no repetition is wanted', [result('a', 1)], passes, true],
])('a failure stays if %s', async ([, first, again, once]) => {
  expect(await runWith(first, again, once)).toMatchObject({ failed: first.length, unstable: [] })
})
