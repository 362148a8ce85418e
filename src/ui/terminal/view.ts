import { suggestionsIn } from '#base/suggest.ts'
import { adviceLines, pad, remarkLine, widthOf, wrap } from '../text.ts'
import { msLeft } from '../time-left.ts'
import { countText, amountText, durationText, secondsText } from '../units.ts'
import type { Block, Line, Row, Remark, Progress } from './block.ts'
import { mark, piece, row, type Draw, type Piece, type Screen } from './row.ts'

const maxWidth = 96

/** Formats the block as lines of text. Pure function: the same block, screen and time lead to the same lines. */
export function view(block: Block, screen: Screen): string[] {
  const width = Math.max(20, Math.min(maxWidth, screen.columns - 1))
  const draw: Draw = { ...screen, width }
  const body =
    block.stage === undefined
      ? (screen.isLast ? withTasksJoined(block.lines) : block.lines).flatMap((line) => lineRows(line, 0, draw))
      : stageRows(block, draw)
  const remarks = block.remarks.flatMap((remark) => remarkRows(remark, block.stage === undefined ? 0 : 1, draw))
  const all = [...body, ...remarks]
  return screen.isLast ? all : fitHeight(all, screen.rows - 1, draw)
}

/** Successful tasks share one line, which also stands for the reading of the hosts before them. */
function withTasksJoined(lines: readonly Line[]): readonly Line[] {
  const done = lines.filter(({ kind, outcome }) => kind !== 'wave' && outcome === 'done')
  const tasks = done.filter(({ kind }) => kind === 'task')
  const [first, last] = [tasks[0], tasks.at(-1)]
  if (first === undefined || last === undefined || first === last) return lines
  const { progress: _, ...joined } = {
    ...last,
    startedAtMs: first.startedAtMs ?? 0,
    title: tasks.map(({ title }) => title).join(', '),
  }
  return lines.flatMap((line) => (line === last ? [joined] : done.includes(line) ? [] : [line]))
}

function stageRows(block: Block, draw: Draw): string[] {
  const [only, ...more] = block.lines
  const isOver = block.outcome !== 'running'
  const head = (detail: string) => [mark(block.outcome, draw), piece(`${block.stage}`, 'bold'), piece(detail, 'dim')]
  const time = timeOf(block, draw)
  // Show a successful stage with only one step in one line.
  if (isOver && block.outcome !== 'failed' && more.length === 0)
    return [row(0, head(only === undefined ? '' : lineDetail(only)), time, draw)]
  return [row(0, head(''), time, draw), ...block.lines.flatMap((line) => lineRows(line, 1, draw))]
}

function lineRows(line: Line, indent: number, draw: Draw): string[] {
  if (line.kind !== 'wave') {
    const pieces = [
      mark(line.outcome, draw),
      piece(line.title),
      piece(line.detail, 'dim'),
      ...progressPieces(line, draw),
    ]
    return [row(indent, pieces, rightOf(line, draw), draw)]
  }
  if (line.outcome === 'done')
    return [row(indent, [mark('done', draw), piece(hostsOf(line)), piece(line.title, 'dim')], timeOf(line, draw), draw)]
  const nameWidth = Math.max(...line.rows.map(({ host }) => widthOf(host)))
  return line.rows.map((each) => hostRow(each, nameWidth, indent, draw))
}

function hostRow(each: Row, nameWidth: number, indent: number, draw: Draw): string {
  const name: Piece = { text: pad(piece(each.host).text, nameWidth), style: 'bold' }
  const pieces = [mark(each.outcome, draw), name, ...hostPieces(each, draw)]
  return row(indent, pieces, rightOf(each, draw), draw)
}

function hostPieces(each: Row, draw: Draw): Piece[] {
  const running = each.changes.find(({ outcome }) => outcome === 'running')
  const failed = each.changes.find(({ outcome }) => outcome === 'failed')
  if (failed !== undefined) return [piece(failed.what), piece(each.error ?? 'failed', 'red')]
  if (running !== undefined) return [piece(running.what), ...progressPieces(each, draw)]
  const whats = piece(each.changes.map(({ what }) => what).join(', '), 'dim')
  return each.outcome === 'done' ? [whats, ...statePieces(each.progress)] : [whats]
}

function lineDetail(line: Line): string {
  const parts = line.kind === 'wave' ? [hostsOf(line), line.title] : [line.title, line.detail]
  return parts.filter((part) => part !== '').join('  ')
}

function hostsOf({ rows }: Line): string {
  const [only, ...more] = rows
  return only !== undefined && more.length === 0 ? only.host : countText(rows.length, 'host')
}

/** Omits finished steps if the live view is higher than the screen, because it could not be redrawn. */
function fitHeight(lines: string[], height: number, draw: Draw): string[] {
  if (lines.length <= height) return lines
  const done = lines.map((line, index) => (line.includes('✔') ? index : -1)).filter((index) => index > 0)
  const dropped = new Set(done.slice(0, lines.length - height + 1))
  const kept = lines.filter((_, index) => !dropped.has(index))
  const note = dropped.size === 0 ? [] : [row(1, [piece(`… ${dropped.size} more done`, 'dim')], undefined, draw)]
  return [...kept.slice(0, 1), ...note, ...kept.slice(1)].slice(0, Math.max(1, height))
}

/** Wraps remarks instead of cutting them, as the user must read them in full. Only the live view wraps advice too. */
function remarkRows(remark: Remark, indent: number, draw: Draw): string[] {
  const signs: Record<Remark['kind'], Piece> = {
    warning: { text: '⚠', style: 'yellow' },
    note: { text: '·', style: 'dim' },
    pause: { text: '◼', style: 'yellow' },
  }
  const room = draw.width - indent * 2 - 2
  const { kind, text, next } = widthOf(remark.text) > room ? withCommandApart(remark) : remark
  const rows = [text, ...(draw.isLast ? [] : next)]
    .flatMap((part) => wrap(remarkLine(part), room))
    .map((part, index) => {
      // A path that is longer than a line must stay whole once it is printed for good.
      const whole = { ...draw, width: draw.width + (draw.isLast ? Math.max(0, widthOf(part) - room) : 0) }
      return row(indent, [index === 0 ? signs[kind] : { text: ' ' }, piece(part)], undefined, whole)
    })
  return [...rows, ...adviceLines(draw.isLast ? next : []).map((line) => `${'  '.repeat(indent + 1)}${line}`)]
}

/** A command at the end of a remark counts as advice, as a wrapped command cannot be pasted. */
function withCommandApart(remark: Remark): Remark {
  const last = suggestionsIn(remark.text).at(-1)
  if (last === undefined || last.at === 0 || !remark.text.endsWith(last.line)) return remark
  return { ...remark, text: remark.text.slice(0, last.at).trimEnd(), next: [last.line, ...remark.next] }
}

function progressPieces({ progress, outcome }: Line | Row, draw: Draw): Piece[] {
  const { done, total } = progress ?? {}
  if (done === undefined || total === undefined) return statePieces(progress)
  if (outcome === 'done') return [piece(amountText(total, undefined), 'dim')]
  if (draw.isLast) return [piece(amountText(done, total), 'dim')]
  return [...statePieces(progress), ...(draw.width >= 72 ? [barOf(done / total)] : [])]
}

function statePieces(progress: Progress | undefined): Piece[] {
  const state = progress?.state
  return state === undefined ? [] : [piece(state, state === 'healthy' ? 'green' : 'cyan')]
}

function rightOf(each: Line | Row, draw: Draw): Piece | undefined {
  const { state, done, total, sinceMs, sinceDone } = each.progress ?? {}
  const isRunning = !draw.isLast && each.outcome === 'running'
  if (!isRunning || done === undefined || sinceMs === undefined || sinceDone === undefined) return timeOf(each, draw)
  if (total === undefined) return piece(amountText(done, total), 'dim')
  // After the upload, the state of the member is more useful than the number of bytes.
  if (done >= total && state !== undefined) return timeOf(each, draw)
  return piece(stillToGo({ done, total, sinceMs, sinceDone }, draw.nowMs), 'dim')
}

type Moving = Required<Omit<Progress, 'state'>>

/** Shows the remaining time, then `finishing` for the unknown time in which the host unpacks and checks the files. */
function stillToGo(at: Moving, nowMs: number): string {
  const left = msLeft(at, nowMs)
  if (left !== undefined) return `${amountText(at.done, at.total)}, ${secondsText(left)} left`
  return at.done >= at.total * 0.99 ? `${amountText(at.total, undefined)}, finishing` : amountText(at.done, at.total)
}

/** Hides the duration of a running step for the first three seconds. */
function timeOf(span: { startedAtMs?: number; endedAtMs?: number }, draw: Draw): Piece | undefined {
  if (span.startedAtMs === undefined) return undefined
  if (span.endedAtMs !== undefined) return piece(durationText(span.endedAtMs - span.startedAtMs), 'dim')
  const seconds = Math.floor((draw.nowMs - span.startedAtMs) / 1000)
  return seconds < 3 ? undefined : piece(secondsText(seconds * 1000), 'dim')
}

const barWidth = 20

function barOf(share: number): Piece {
  const filled = Math.round(Math.min(1, Math.max(0, share)) * barWidth)
  return { text: '━'.repeat(filled).padEnd(barWidth, '─'), style: 'bar' }
}
