import { widthOf } from './text.ts'
import { countText } from './units.ts'

/** Shows a text on the whole terminal, and replaces it by the next one. */
export interface Screen {
  show(text: string): void
  /** Restores the terminal and prints the last text below its previous content. */
  close(): void
}

// Switch to the terminal's alternate screen and hide the cursor, and undo both.
const enter = '\u001b[?1049h\u001b[?25l'
const leave = '\u001b[?25h\u001b[?1049l'

export function openScreen(stream: NodeJS.WriteStream): Screen {
  let shown = ''
  const draw = (): void => {
    const lines = fitting(shown, stream.columns, stream.rows)
    // Overwrite the lines without clearing the screen first, to avoid flickering
    stream.write(`\u001b[H${lines.map((line) => `${line}\u001b[K`).join('\n')}\u001b[J`)
  }
  const onExit = (): void => void stream.write(leave)
  stream.write(enter)
  process.once('exit', onExit)
  stream.on('resize', draw)
  return {
    show(text) {
      shown = text
      draw()
    },
    close() {
      process.off('exit', onExit)
      stream.off('resize', draw)
      stream.write(leave + (shown === '' ? '' : `${shown}\n`))
    },
  }
}

/** Returns as many lines as fit on the screen. */
export function fitting(text: string, columns: number, rows: number): string[] {
  const lines = text.split('\n')
  const heights = lines.map((line) => Math.max(1, Math.ceil(widthOf(line) / columns)))
  const sum = (until: number): number => heights.slice(0, until).reduce((all, height) => all + height, 0)
  if (sum(lines.length) <= rows) return lines
  let kept = lines.length
  while (kept > 0 && sum(kept) > rows - 1) kept--
  return [...lines.slice(0, kept), `… ${countText(lines.length - kept, 'more line')}`]
}
