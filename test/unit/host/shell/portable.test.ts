import { globSync, readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

// The lab's uutils are newer than the 0.8 of Ubuntu 26.04, which prints up to nine digits for %3N.
test('no script gives a width to the nanoseconds of date', () => {
  expect(globSync('src/**/*.{sh,ts}').filter((path) => /%\d+N/.test(readFileSync(path, 'utf8')))).toEqual([])
})
