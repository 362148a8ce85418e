import { setImmediate } from 'node:timers/promises'

import { expect, test } from 'vitest'

import { turns } from '#features/diagnose/collect/turns.ts'

test('work waits for the previous one, even if that fails', async () => {
  const [inTurn, first, begun] = [turns(60_000), Promise.withResolvers<void>(), new Set<string>()]
  const results = Promise.allSettled([inTurn(() => first.promise), inTurn(async () => begun.add('second'))])
  await setImmediate()
  expect(begun.size).toBe(0)
  first.reject(new Error('lost'))
  expect(await results).toMatchObject([{ status: 'rejected' }, { status: 'fulfilled' }])
})

test('work that hangs does not stop the next one', async () => {
  const inTurn = turns(1)
  void inTurn(() => new Promise(() => {}))
  expect(await inTurn(async () => 'done')).toBe('done')
})
