import type { Process } from '../shell/process.ts'

/** The shell for the next command, started while the present one runs: starting it takes two round trips. */
export interface NextShell {
  start(): void
  /** Returns the started shell, or undefined if there is none that still works. */
  take(): Promise<Process | undefined>
  end(): void
}

/** An older shell is not used, because sshd may end idle sessions (ChannelTimeout). */
const maxIdleMs = 20_000

export function nextShell(launch: () => Promise<Process>): NextShell {
  let waiting: { process: Promise<Process | undefined>; sinceMs: number } | undefined
  return {
    start() {
      // sshd may allow no further session: then the next command starts its own shell.
      waiting ??= { process: launch().then(trackEnd, () => undefined), sinceMs: performance.now() }
    },
    async take() {
      if (waiting === undefined) return undefined
      const { process, sinceMs } = waiting
      waiting = undefined
      const started = await process
      if (started === undefined) return undefined
      if (!hasEnded.has(started) && performance.now() - sinceMs < maxIdleMs) return started
      started.kill()
      return undefined
    },
    end() {
      void waiting?.process.then((process) => process?.kill())
      waiting = undefined
    },
  }
}

const hasEnded = new WeakSet<Process>()

function trackEnd(process: Process): Process {
  void process.ended.then(() => hasEnded.add(process))
  return process
}
