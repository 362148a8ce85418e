import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers/promises'

import { onTestFinished, vi } from 'vitest'

/** Waits for real, also while the clock is stopped. */
export const realSleep = timers.setTimeout

/**
 * Stops the timeouts of this process until the end of the test, so that a deadline expires only at
 * `vi.advanceTimersByTime`, however slow the machine is. With `sleeps`, it also stops those of node:timers/promises.
 */
export function stopClock({ sleeps = false } = {}): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  if (sleeps) syncBuiltinESMExports()
  onTestFinished(() => {
    vi.useRealTimers()
    syncBuiltinESMExports()
  })
}

/** Lets each timeout of this test expire without a wait, in the right order. Not for code that has deadlines for real I/O. */
export function skipWaits(): void {
  stopClock({ sleeps: true })
  vi.setTimerTickMode('nextTimerAsync')
}

/** Unlike `expect.poll`, this never advances a stopped clock. */
export async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isSo())) await realSleep(10)
}

/** Advances a stopped clock once `isSo`, and this process has read what had arrived by then. */
export async function advanceWhen(isSo: () => boolean, ms: number): Promise<void> {
  await until(isSo)
  await realSleep(50)
  vi.advanceTimersByTime(ms)
}
