import { expect, test } from 'vitest'

import { estimatedMsLeft } from '#ui/time-left.ts'

test.for([
  { done: 1, afterMs: 8000, leftMs: undefined },
  { done: 1, afterMs: 30_000, leftMs: 299_970_000 },
  { done: 2000, afterMs: 8000, leftMs: 32_000 },
])('a very small part predicts the rest only after a while: $done after $afterMs ms', ({ done, afterMs, leftMs }) => {
  expect(estimatedMsLeft({ done, total: 10_000, sinceMs: 0, sinceDone: 0 }, afterMs)).toBe(leftMs)
})
