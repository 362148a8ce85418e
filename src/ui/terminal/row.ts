import type { Colors } from '../colors.ts'
import { cleanLine, cut, pad, widthOf } from '../text.ts'
import type { Block, Line, Row } from './block.ts'

export interface Piece {
  text: string
  style?: keyof Colors | 'bar'
}

export interface Screen {
  columns: number
  rows: number
  nowMs: number
  colors: Colors
  /** The block is final: finished waves are shown in one line, and running steps are marked as interrupted. */
  isLast: boolean
}

export interface Draw extends Screen {
  width: number
}

/** Formats one line: a mark, a name and other pieces, with `right` at the right edge. */
export function row(indent: number, pieces: Piece[], right: Piece | undefined, draw: Draw): string {
  const [first, second, ...rest] = pieces.filter(({ text }) => text !== '')
  const lead: Piece[] = [{ text: '  '.repeat(indent) }]
  if (first !== undefined) lead.push(first)
  if (second !== undefined) lead.push({ text: ' ' }, second)
  const whole = [...lead, ...spaced(rest)]
  // If the progress bar does not fit completely, omit it and leave its space to the text.
  const fits = widthOfAll(whole) + (right === undefined ? 0 : widthOf(right.text) + 2) <= draw.width
  const shown = fits ? whole : [...lead, ...spaced(rest.filter(({ style }) => style !== 'bar'))]
  return fitRow(shown, right, draw.width, draw.colors)
}

function spaced(pieces: readonly Piece[]): Piece[] {
  return pieces.flatMap((each) => [{ text: '  ' }, each])
}

function widthOfAll(pieces: readonly Piece[]): number {
  return pieces.reduce((sum, { text }) => sum + widthOf(text), 0)
}

/** Makes a piece of text that may come from a host, without control characters. */
export function piece(text: string, style?: keyof Colors): Piece {
  const harmless = cleanLine(text)
  return style === undefined ? { text: harmless } : { text: harmless, style }
}

const spinner = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏']

export function mark(outcome: Block['outcome'] | Line['outcome'] | Row['outcome'], draw: Draw): Piece {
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
      return { text: spinner[Math.floor(draw.nowMs / 100) % spinner.length] ?? '', style: 'cyan' }
  }
}

/** The columns that a label needs to be distinguishable from others. */
const leastLabel = 20

/**
 * Fits a line into `width`: `right` is at the right edge, and the pieces before it are cut at the end if necessary. If
 * too little of them would remain, omits `right`.
 */
function fitRow(pieces: readonly Piece[], right: Piece | undefined, width: number, colors: Colors): string {
  const rightWidth = right === undefined ? 0 : widthOf(right.text)
  const label = Math.min(widthOfAll(pieces), leastLabel)
  const showsRight = right !== undefined && label + rightWidth + 2 <= width
  const room = showsRight ? width - rightWidth - 2 : width
  const { text, used } = fitPieces(pieces, room, colors)
  if (!showsRight) return text
  return `${text}${pad('', room + 2 - used)}${styled(right, colors)}`
}

function fitPieces(pieces: readonly Piece[], room: number, colors: Colors): { text: string; used: number } {
  let text = ''
  let used = 0
  for (const piece of pieces) {
    const fitting = { ...piece, text: cut(piece.text, room - used) }
    text += styled(fitting, colors)
    used += widthOf(fitting.text)
    if (fitting.text !== piece.text) break
  }
  return { text, used }
}

function styled({ text, style }: Piece, colors: Colors): string {
  if (style === undefined) return text
  if (style !== 'bar') return colors[style](text)
  return text.replace(/━+/, (done) => colors.cyan(done)).replace(/─+/, (left) => colors.dim(left))
}
