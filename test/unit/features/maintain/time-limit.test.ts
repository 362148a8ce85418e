import { expect, onTestFinished, test, vi } from 'vitest'

import { maintain } from '#features/maintain/command.ts'

vi.mock('#session/session.ts', () => ({ withSession: () => new Promise(() => {}) }))

test('a scheduled run that hangs interrupts itself after twice its interval, and again a minute later', () => {
  vi.useFakeTimers()
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true)
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
  void maintain({ every: 3600 })
  const signalsAfter = (seconds: number): number => vi.advanceTimersByTime(seconds * 1000) && kill.mock.calls.length
  expect([7199, 1, 60].map(signalsAfter)).toEqual([0, 1, 2])
  expect(write).toHaveBeenCalledWith(expect.stringContaining('has not ended within 2h'))
})
