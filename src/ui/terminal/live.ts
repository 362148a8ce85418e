import { DefaultRenderer, ListrEventManager, ListrLogger, ProcessOutput } from 'listr2'

import { widthOf } from '../text.ts'

export interface Live {
  /** Removes the live view, so that other output can be written to the terminal. */
  stop(): void
}

/**
 * Shows the lines of `draw()` and redraws them regularly in the same place. Meanwhile, listr2 controls the cursor, the
 * redrawing, and all other output to the two streams.
 */
export async function startLive(
  stream: NodeJS.WriteStream,
  other: NodeJS.WriteStream,
  draw: () => string[],
): Promise<Live> {
  let drawn: string[] = []

  // Not listr2's own rows: on a low terminal they hide the running hosts, and they have no column for the remaining time.
  class Picture extends DefaultRenderer {
    override create(): string {
      drawn = draw()
      return drawn.join('\n')
    }
  }

  // If stdout is not a terminal, it contains data, which listr2 must not delay.
  const output = new ProcessOutput(stream, other.isTTY ? other : stream, { leaveEmptyLine: false })
  const logger = new ListrLogger({ processOutput: output })
  const picture = new Picture([], { clearOutput: true, logger }, new ListrEventManager())
  await picture.render()

  const onResize = () => output.stream.stdout.write(roomAfterReflow(drawn, stream.columns))
  function stop(): void {
    process.off('exit', stop)
    stream.off('resize', onResize)
    picture.end()
  }
  // Restore the cursor also after `process.exit` and uncaught exceptions.
  process.once('exit', stop)
  stream.on('resize', onResize)
  return { stop }
}

/**
 * A terminal that became narrower has wrapped our lines, and the next redraw would start at the wrong row. So clear all
 * lines, and move the cursor to the row where that redraw expects it.
 */
function roomAfterReflow(lines: readonly string[], columns: number): string {
  const rows = lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(widthOf(line) / columns)), 0)
  if (rows <= lines.length) return ''
  return `\u001b[${rows}A\r\u001b[J${'\n'.repeat(lines.length)}`
}
