import { expect, test } from 'vitest'

import { figure, median } from '../../../bench/median.ts'

test.each([
  [[3], 3],
  [[9, 1, 2], 2],
  [[4, 1, 2, 9], 3],
])('the median of %j is %d', (values, middle) => {
  expect(median(values)).toBe(middle)
})

test('a figure contains the range of the values', () => {
  expect(figure([2, 9, 1])).toEqual({ median: 2, least: 1, most: 9 })
})
