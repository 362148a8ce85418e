import { DefaultRenderer, Listr, ListrLogger, ProcessOutput } from 'listr2'

import { widthOf } from '../text.ts'

export interface Live {
  /** Removes the live view, so that other output can be written to the terminal. */
  stop(): Promise<void>
}

/**
 * Shows the lines of `draw()` and redraws them regularly in the same place. Meanwhile, listr2 controls the cursor, the
 * redrawing, and all other output to the two streams.
 */
export function startLive(stream: NodeJS.WriteStream, other: NodeJS.WriteStream, draw: () => string[]): Live {
  let drawn: string[] = []
  let endNow = () => {}
  let free = () => {}
  const stopped = new Promise<void>((resolve) => (free = resolve))

  class Picture extends DefaultRenderer {
    // listr2 checks whether stdout is a terminal, but the live view is on stderr.
    static override nonTTY = true

    override async render(): Promise<void> {
      await super.render()
      endNow = () => this.end()
    }

    override create(): string {
      drawn = draw()
      return drawn.join('\n')
    }
  }

  // If stdout is not a terminal, it contains data, which listr2 must not delay.
  const output = new ProcessOutput(stream, other.isTTY ? other : stream, { leaveEmptyLine: false })
  const running = new Listr([{ task: () => stopped }], {
    renderer: Picture,
    rendererOptions: { clearOutput: true, logger: new ListrLogger({ processOutput: output }) },
    registerSignalListeners: false,
  }).run()

  // Restore the cursor also after `process.exit` and uncaught exceptions.
  const onExit = () => endNow()
  const onResize = () => output.stream.stdout.write(roomAfterReflow(drawn, stream.columns))
  process.once('exit', onExit)
  stream.on('resize', onResize)
  return {
    async stop() {
      free()
      await running
      process.off('exit', onExit)
      stream.off('resize', onResize)
    },
  }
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
