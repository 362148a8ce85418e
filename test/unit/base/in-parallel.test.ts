import { expect, test } from 'vitest'

import { inParallel } from '#base/in-parallel.ts'

test('the results keep their order, and only so many calls overlap', async () => {
  let running = 0
  let most = 0
  const double = async (number: number): Promise<number> => {
    most = Math.max(most, ++running)
    for (let turn = 0; turn < number; turn++) await Promise.resolve()
    running--
    return 2 * number
  }
  expect([await inParallel(new Set([9, 1, 5, 2]), double, 2), most]).toEqual([[18, 2, 10, 4], 2])
})

test('no call begins after a failure', async () => {
  const begun: number[] = []
  const slow = Promise.withResolvers<void>()
  const call = (number: number): Promise<void> => {
    begun.push(number)
    return number === 1 ? slow.promise : Promise.reject(new Error('failed'))
  }
  await expect(inParallel([1, 2, 3, 4], call, 2)).rejects.toThrow('failed')
  slow.resolve()
  await slow.promise
  expect(begun).toEqual([1, 2])
})
