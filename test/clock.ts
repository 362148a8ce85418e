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
  onTestFinished(() => void vi.useRealTimers())
  if (sleeps)
    replaceSleep(
      (ms, signal) =>
        new Promise((resolve, reject) => {
          setTimeout(resolve, ms)
          signal?.addEventListener('abort', () => reject(signal.reason as Error))
        }),
    )
}

/** Lets each timeout of this test expire without a wait, in the right order. Not for code that has deadlines for real I/O. */
export function skipWaits(): void {
  stopClock({ sleeps: true })
  vi.setTimerTickMode('nextTimerAsync')
}

/** Stops the clock, but each sleep of node:timers/promises advances it, and ends at once. */
export function skipSleeps(): void {
  stopClock()
  replaceSleep((ms, signal) => {
    vi.advanceTimersByTime(ms)
    return timers.setImmediate(undefined, { signal })
  })
}

/** Unlike `expect.poll`, this never advances a stopped clock. */
export async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isSo())) await realSleep(10)
}

/** Advances a stopped clock once `isSo`, and this process has read what had arrived by then. */
export async function advanceWhen(isSo: () => boolean, ms: number): Promise<void> {
  await until(isSo)
  // Each sleep takes at least one turn of the event loop, in which data can pass one pipe or socket.
  for (let turn = 0; turn < 20; turn++) await realSleep(2)
  vi.advanceTimersByTime(ms)
}

/** Returns a function for the processor time since this call. Unlike the elapsed time, that does not grow on a busy machine. */
export function cpuStopwatch(): () => number {
  const began = process.cpuUsage()
  return () => process.cpuUsage(began).user / 1000
}

function replaceSleep(wait: (ms: number, signal: AbortSignal | undefined) => Promise<void>): void {
  const spy = vi.spyOn(timers, 'setTimeout').mockImplementation(async (ms = 0, value, options) => {
    await wait(ms, options?.signal)
    return value
  })
  syncBuiltinESMExports()
  onTestFinished(() => {
    spy.mockRestore()
    syncBuiltinESMExports()
  })
}
