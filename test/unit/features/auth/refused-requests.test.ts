import { expect, test } from 'vitest'

import { maxOwnRefusals } from '#deployed/login/layout.ts'
import { keepsGrowing } from '#features/auth/switch/refused-requests.ts'

const forever = (each: number): number[] => Array.from({ length: 50 }, () => each)

test.each([
  ['nobody', [], 0, false],
  ['a client that logs in after a refusal', [1, 1], 0, false],
  ['a slow client', forever(1), 0, true],
  ['a backup job that logs in with a password', [2, 1, 2, 1, 1], maxOwnRefusals, false],
  ['a slow client, if our jobs use a password', forever(1), maxOwnRefusals, true],
  ['many clients that log in after a refusal', [100, 30], maxOwnRefusals, false],
])('refusals of %s keep growing, or not', async (_, growth, ignored, expected) => {
  const left = [...growth]
  let total = 1000
  const pause = (): Promise<void> => Promise.resolve(void (total += left.shift() ?? 0))
  expect(await keepsGrowing(() => Promise.resolve(total), pause, ignored)).toBe(expected)
})
