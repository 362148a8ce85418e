import { existsSync, globSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { everyRun, fullFiles, otherSuites } from '../../gate/tiers.ts'

test('the files that the tiers name exist', () => {
  expect(fullFiles()).toEqual(expect.arrayContaining(everyRun))
  const named = Object.values(otherSuites).flat()
  expect(named.filter((file) => !existsSync(file))).toEqual([])
})

test('only test files ask for the tier, as test:release finds them by that', () => {
  const others = globSync('test/{integration,found}/**/*.ts').filter((file) => !file.endsWith('.test.ts'))
  expect(others.filter((file) => readFileSync(file, 'utf8').includes("/tier.ts'"))).toEqual([])
})
