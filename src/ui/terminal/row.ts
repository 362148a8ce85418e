import type { Colors } from '../colors.ts'
import { cleanLine, truncate, pad, widthOf } from '../text.ts'
import type { Block, TaskLine, Row } from './block.ts'

/** A part of a line in the live view, with its colour. The style `bar` marks a progress bar. */
export interface RowPiece {
  text: string
  style?: keyof Colors | 'bar'
}

export interface ScreenContext {
  columns: number
  rows: number
  nowMs: number
  colors: Colors
  /**
   * True if the lines are printed for good, and not redrawn. Finished batches of changes are then shown in one line,
   * and whatever still runs is marked as interrupted.
   */
  isLast: boolean
}

/** The context for drawing a line. `width` is the number of columns that it may use. */
export interface Draw extends ScreenContext {
  width: number
}

/** Formats one line: a mark, a name and other pieces, with `right` at the right edge. */
export function row(indent: number, pieces: RowPiece[], right: RowPiece | undefined, draw: Draw): string {
  const [markPiece, namePiece, ...rest] = pieces.filter(({ text }) => text !== '')
  const lead: RowPiece[] = [{ text: '  '.repeat(indent) }]
  if (markPiece !== undefined) lead.push(markPiece)
  if (namePiece !== undefined) lead.push({ text: ' ' }, namePiece)
  const allPieces = [...lead, ...spaced(rest)]
  // If the progress bar does not fit completely, omit it and leave its space to the text.
  const fits = widthOfAll(allPieces) + (right === undefined ? 0 : widthOf(right.text) + gapWidth) <= draw.width
  const shown = fits ? allPieces : [...lead, ...spaced(rest.filter(({ style }) => style !== 'bar'))]
  return fitRow(shown, right, draw.width, draw.colors)
}

function spaced(pieces: readonly RowPiece[]): RowPiece[] {
  return pieces.flatMap((each) => [{ text: '  ' }, each])
}

function widthOfAll(pieces: readonly RowPiece[]): number {
  return pieces.reduce((sum, { text }) => sum + widthOf(text), 0)
}

/** Makes a piece of text that may come from a host, without control characters. */
export function piece(text: string, style?: keyof Colors): RowPiece {
  const harmless = cleanLine(text)
  return style === undefined ? { text: harmless } : { text: harmless, style }
}

/** The least space before the piece at the right edge. */
const gapWidth = 2
const spinnerFrameMs = 100
const spinner = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏']

/** Returns the symbol at the start of a line: a tick, a cross, a spinner and so on. */
export function mark(outcome: Block['outcome'] | TaskLine['outcome'] | Row['outcome'], draw: Draw): RowPiece {
  switch (outcome) {
    case 'reached':
    case 'done':
      return { text: '✔', style: 'green' }
    case 'failed':
      return { text: '✖', style: 'red' }
    case 'partial':
      return { text: '!', style: 'yellow' }
    case 'paused':
      return { text: '◼', style: 'yellow' }
    case 'waiting':
      return { text: '·', style: 'dim' }
    case 'running':
      if (draw.isLast) return { text: '◼', style: 'yellow' }
      return { text: spinner[Math.floor(draw.nowMs / spinnerFrameMs) % spinner.length] ?? '', style: 'cyan' }
  }
}

/** The columns that a label needs to be distinguishable from others. */
const minLabelWidth = 20

/**
 * Fits a line into `width`: `right` is at the right edge, and the pieces before it are cut at the end if necessary. If
 * too little of them would remain, omits `right`.
 */
function fitRow(pieces: readonly RowPiece[], right: RowPiece | undefined, width: number, colors: Colors): string {
  const rightWidth = right === undefined ? 0 : widthOf(right.text)
  const minLeftWidth = Math.min(widthOfAll(pieces), minLabelWidth)
  const showsRight = right !== undefined && minLeftWidth + rightWidth + gapWidth <= width
  const room = showsRight ? width - rightWidth - gapWidth : width
  const { text, used } = fitPieces(pieces, room, colors)
  if (!showsRight) return text
  return `${text}${pad('', room + gapWidth - used)}${styled(right, colors)}`
}

function fitPieces(pieces: readonly RowPiece[], room: number, colors: Colors): { text: string; used: number } {
  let text = ''
  let used = 0
  for (const piece of pieces) {
    const fitting = { ...piece, text: cutAfterWord(piece.text, room - used) }
    text += styled(fitting, colors)
    used += widthOf(fitting.text)
    if (fitting.text !== piece.text) break
  }
  return { text, used }
}

/** Cuts inside a word only if that is the first one. */
function cutAfterWord(text: string, max: number): string {
  const cut = truncate(text, max)
  const endsWord = cut === text || text[cut.length - 1] === ' '
  return endsWord || cut.lastIndexOf(' ') <= 0 ? cut : `${cut.slice(0, cut.lastIndexOf(' ') + 1)}…`
}

function styled({ text, style }: RowPiece, colors: Colors): string {
  if (style === undefined) return text
  if (style !== 'bar') return colors[style](text)
  return text.replace(/━+/, (done) => colors.cyan(done)).replace(/─+/, (remaining) => colors.dim(remaining))
}
