import { ProcessOutput } from 'listr2'

export interface Live {
  /** Removes the live view, so that other output can be written to the terminal. */
  stop(): void
}

const redrawMs = 100

/**
 * Shows the lines of `draw()` and redraws them regularly in the same place. Meanwhile, listr2 controls the cursor, the
 * redrawing, and all other output to the two streams. Its own rows are not used: on a low terminal they hide the running
 * hosts, and they have no column for the remaining time.
 */
export function startLive(stream: NodeJS.WriteStream, other: NodeJS.WriteStream, draw: () => string[]): Live {
  // If stdout is not a terminal, it contains data, which listr2 must not delay.
  const output = new ProcessOutput(stream, other.isTTY ? other : stream)
  output.hijack()
  const timer = setInterval(() => output.update(draw().join('\n')), redrawMs)
  function stop(): void {
    process.off('exit', stop)
    clearInterval(timer)
    output.clear()
    output.release()
  }
  // Print what listr2 has held back also after `process.exit` and uncaught exceptions.
  process.once('exit', stop)
  return { stop }
}
