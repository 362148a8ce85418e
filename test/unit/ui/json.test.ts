import { expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { jsonRenderer } from '#ui/json.ts'

const upload = { type: 'progress', id: 'c1', host: 'node1', what: 'push etcd', total: 1000, unit: 'bytes' } as const

test('the bytes of each upload are reported ten times per second, and at its end', async () => {
  let nowMs = 0
  const reported: { id: string; done: number }[] = []
  const { emit } = jsonRenderer(
    (line) => reported.push(JSON.parse(line) as (typeof reported)[number]),
    () => nowMs,
  )
  for (let done = 0; done < 1000; done += 10, nowMs += 10) for (const id of ['c1', 'c2']) emit({ ...upload, id, done })
  emit({ ...upload, done: 1000 })
  const ofFirst = reported.filter(({ id }) => id === 'c1').map(({ done }) => done)
  expect(ofFirst).toEqual([0, 100, 200, 300, 400, 500, 600, 700, 800, 900, 1000])
  expect(reported).toHaveLength(10 + 11)
})

test('every state of a member is reported', () => {
  const lines: string[] = []
  const { emit } = jsonRenderer(
    (line) => lines.push(line),
    () => 0,
  )
  const state: RunEvent = { type: 'progress', id: 'c1', host: 'node1', what: 'start the member', state: 'starting' }
  emit(state)
  emit({ ...state, state: 'healthy' })
  expect(lines).toHaveLength(2)
})
