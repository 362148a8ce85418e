import { expect, it } from 'vitest'

import { allCells, factors, usualCells } from '../../integration/matrix/cells.ts'
import { pairKeys } from '../../integration/matrix/pairwise.ts'

it('the table has every pair of values, except seven members without the two special hosts', () => {
  const found = new Set(allCells.flatMap(({ values }) => pairKeys(values)))
  const sizes = Object.values(factors).map((values) => values.length)
  const pairs = sizes.flatMap((a, at) => sizes.slice(at + 1).map((b) => a * b)).reduce((sum, each) => sum + each, 0)
  expect(found.size).toBe(pairs - 1)
  expect(found).not.toContain('members=7 reach=direct')
})

it('the table is short: members and versions alone need twenty rows', () => {
  expect(allCells.length).toBeGreaterThanOrEqual(20)
  expect(allCells.length).toBeLessThanOrEqual(26)
})

it('the cells have unique names', () => {
  const names = allCells.map(({ name }) => name)
  expect(new Set(names).size).toBe(names.length)
})

it('the usual cells have each value, except for other releases and five members', () => {
  const found = new Set<string>(usualCells.flatMap(({ values }) => Object.values(values)))
  const missing = Object.values(factors)
    .flat()
    .filter((value) => !found.has(value))
  expect(missing).toEqual(['5', '3.3', '3.4', '3.5', '3.7'])
})
