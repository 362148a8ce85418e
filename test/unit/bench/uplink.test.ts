import { expect, test } from 'vitest'

import { uplink } from '../../../bench/uplink.ts'

test('bytes leave one after the other at the rate of the link', () => {
  const link = uplink(8)
  expect(link(1000, 0)).toBe(1)
  expect(link(1000, 0)).toBe(2)
  expect(link(1000, 100)).toBe(101)
})
