import type { DeployError } from '#base/errors.ts'
import type { RunOptions } from '../host.ts'
import { deadlinePassed, interrupted, type CommandAttempt } from './failures.ts'
import { startup, type Startup } from './startup.ts'

/** Aborts a command at its deadline, which progress of an upload extends, or if the run is aborted. */
export interface Limit {
  signal: AbortSignal
  progress: () => void
  /** Stops the deadline during `wait`. Afterwards it starts again with the full time. */
  whileWaiting: <T>(wait: () => Promise<T>) => Promise<T>
  /** The output of the command before its script began, which the deadline's error needs. */
  startup: Startup
  /** Must be called when the command has ended. */
  settle: () => void
}

export function limit(
  attempt: CommandAttempt,
  options: Pick<RunOptions, 'signal' | 'timeoutMs'>,
  stderr: () => string,
): Limit {
  const stop = new AbortController()
  const startupOutput = startup()
  let settled = false
  const expired = (): DeployError =>
    startupOutput.hasBegun()
      ? deadlinePassed(attempt, options.timeoutMs, stderr())
      : startupOutput.timeout(attempt, options.timeoutMs)
  const start = (): NodeJS.Timeout =>
    setTimeout(() => stop.abort(expired()), Math.min(options.timeoutMs, longestTimerMs))
  let timer = start()
  const abort = (): void => stop.abort(interrupted(attempt, options.signal.reason))
  if (options.signal.aborted) abort()
  else options.signal.addEventListener('abort', abort, { once: true })
  return {
    signal: stop.signal,
    startup: startupOutput,
    progress: () => {
      if (!settled) timer.refresh()
    },
    async whileWaiting(wait) {
      clearTimeout(timer)
      try {
        return await wait()
      } finally {
        if (!settled) timer = start()
      }
    },
    settle: () => {
      settled = true
      clearTimeout(timer)
      options.signal.removeEventListener('abort', abort)
    },
  }
}

/**
 * The maximum of `setTimeout`: a longer timer expires at once. The timeouts of many changes in one command can add up
 * to more.
 */
const longestTimerMs = 2 ** 31 - 1
