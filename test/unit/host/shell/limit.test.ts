import { expect, test, vi } from 'vitest'

import { limit } from '#host/shell/limit.ts'
import { stopClock } from '../../../clock.ts'

test('the time limits of 20,000 changes in one command do not expire at once', () => {
  stopClock()
  const options = { signal: new AbortController().signal, timeoutMs: 20_000 * 120_000 }
  const { signal, settle } = limit({ host: 'node1', target: 'root@node1:22', what: 'create users' }, options, () => '')
  vi.advanceTimersByTime(120_000)
  expect(signal.aborted).toBe(false)
  settle()
})
