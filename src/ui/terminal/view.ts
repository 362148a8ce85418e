import { suggestionsIn } from '#base/suggest.ts'
import { withoutRepeats } from '../findings.ts'
import { fit, wrapMessage } from '../fit.ts'
import { adviceLines, pad, remarkLine, widthOf } from '../text.ts'
import { estimatedMsLeft } from '../time-left.ts'
import { countText, amountText, durationText, secondsText } from '../units.ts'
import type { Block, TaskLine, Row, Remark, TaskProgress } from './block.ts'
import { mark, piece, row, type Draw, type RowPiece, type ScreenContext } from './row.ts'

const minWidth = 20
const maxWidth = 96
const minWidthForBar = 72

/**
 * Formats the progress display of a run for a terminal, one block at a time. A block covers one stage (a main part of
 * the run), or the work between stages. Each of its `lines` is a step: a reading of the hosts, a task on this machine,
 * or a batch of changes (`wave`) with a row per host. Remarks, such as warnings, follow below.
 *
 * With `screen.isLast`, the text is printed for good. Otherwise it is the live view, which is redrawn.
 */
export function view(block: Block, screen: ScreenContext): string[] {
  const width = Math.max(minWidth, Math.min(maxWidth, screen.columns - 1))
  const draw: Draw = { ...screen, width }
  const body =
    block.stage === undefined
      ? (screen.isLast ? withTasksJoined(block.lines) : block.lines).flatMap((line) => lineRows(line, 0, draw))
      : stageRows(block, draw)
  const remarks = withoutRepeats(block.remarks, ({ kind }) => kind).flatMap((remark) =>
    remarkRows(remark, block.stage === undefined ? 0 : 1, draw),
  )
  const all = [...body, ...remarks]
  return screen.isLast ? all : fitHeight(all, screen.rows - 1, draw)
}

/** Joins the successful tasks into one line, and drops the successful readings of the hosts. */
function withTasksJoined(lines: readonly TaskLine[]): readonly TaskLine[] {
  const succeeded = lines.filter(({ kind, outcome }) => kind !== 'wave' && outcome === 'done')
  const tasks = succeeded.filter(({ kind }) => kind === 'task')
  const first = tasks[0]
  const last = tasks.at(-1)
  if (first === undefined || last === undefined || first === last) return lines
  const { progress: _, ...joined } = {
    ...last,
    startedAtMs: first.startedAtMs ?? 0,
    title: [...new Set(tasks.map(({ title }) => title))].join(', '),
  }
  return lines.flatMap((line) => (line === last ? [joined] : succeeded.includes(line) ? [] : [line]))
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

function lineRows(line: TaskLine, indent: number, draw: Draw): string[] {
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
  return line.rows.map((item) => hostRow(item, nameWidth, indent, draw))
}

function hostRow(item: Row, nameWidth: number, indent: number, draw: Draw): string {
  const name: RowPiece = { text: pad(piece(item.host).text, nameWidth), style: 'bold' }
  const pieces = [mark(item.outcome, draw), name, ...hostPieces(item, draw)]
  return row(indent, pieces, rightOf(item, draw), draw)
}

function hostPieces(item: Row, draw: Draw): RowPiece[] {
  const running = item.changes.find(({ outcome }) => outcome === 'running')
  const failed = item.changes.find(({ outcome }) => outcome === 'failed')
  if (failed !== undefined) return [piece(failed.what), piece(item.error ?? 'failed', 'red')]
  if (running !== undefined) return [piece(running.what), ...progressPieces(item, draw)]
  const descriptions = piece(item.changes.map(({ what }) => what).join(', '), 'dim')
  return item.outcome === 'done' ? [descriptions, ...statePieces(item.progress)] : [descriptions]
}

function lineDetail(line: TaskLine): string {
  const parts = line.kind === 'wave' ? [hostsOf(line), line.title] : [line.title, line.detail]
  return parts.filter((part) => part !== '').join('  ')
}

function hostsOf({ rows }: TaskLine): string {
  const [only, ...more] = rows
  return only !== undefined && more.length === 0 ? only.host : countText(rows.length, 'host')
}

/** Omits finished steps if the live view is higher than the screen, because it could not be redrawn. */
function fitHeight(lines: string[], height: number, draw: Draw): string[] {
  if (lines.length <= height) return lines
  // The first line, the heading, always stays. One more line is dropped to make room for the note.
  const doneIndexes = lines.map((line, index) => (line.includes('✔') ? index : -1)).filter((index) => index > 0)
  const dropped = new Set(doneIndexes.slice(0, lines.length - height + 1))
  const kept = lines.filter((_, index) => !dropped.has(index))
  const note = dropped.size === 0 ? [] : [row(1, [piece(`… ${dropped.size} more done`, 'dim')], undefined, draw)]
  return [...kept.slice(0, 1), ...note, ...kept.slice(1)].slice(0, Math.max(1, height))
}

/**
 * Wraps a remark instead of cutting it, as the user must read it in full. Only the live view cuts a command that is
 * longer than a line. It can be pasted from the final output.
 */
function remarkRows(remark: Remark, indent: number, draw: Draw): string[] {
  const signs: Record<Remark['kind'], RowPiece> = {
    warning: { text: '⚠', style: 'yellow' },
    note: { text: '·', style: 'dim' },
    pause: { text: '◼', style: 'yellow' },
  }
  // Each level of indentation takes two columns, and so does the sign with its space.
  const room = draw.width - indent * 2 - 2
  const whole = {
    text: remark.host === undefined ? remark.message : `${remark.host}: ${remark.message}`,
    next: remark.next,
  }
  const { text, next } = widthOf(whole.text) > room ? withCommandApart(whole) : whole
  const rows = [text, ...(draw.isLast ? [] : next)]
    .flatMap((part) => wrapMessage(remarkLine(part), room))
    .map((part, index) => {
      // In the final output, a path that is longer than a line must not be truncated.
      const widened = { ...draw, width: draw.width + (draw.isLast ? Math.max(0, widthOf(part) - room) : 0) }
      return row(indent, [index === 0 ? signs[remark.kind] : { text: ' ' }, piece(part)], undefined, widened)
    })
  const advice = adviceLines(draw.isLast ? next : []).map((line) => `${'  '.repeat(indent + 1)}${line}`)
  return [...rows, ...advice.flatMap((line) => fit(line, draw.columns).split('\n'))]
}

/** Moves a command from the end of the text to the advice, as a wrapped command cannot be pasted. */
function withCommandApart(remark: { text: string; next: string[] }): typeof remark {
  const last = suggestionsIn(remark.text).at(-1)
  if (last === undefined || last.at === 0 || !remark.text.endsWith(last.line)) return remark
  return { text: remark.text.slice(0, last.at).trimEnd(), next: [last.line, ...remark.next] }
}

function progressPieces({ progress, outcome }: TaskLine | Row, draw: Draw): RowPiece[] {
  const { done, total } = progress ?? {}
  if (done === undefined || total === undefined) return statePieces(progress)
  if (outcome === 'done') return [piece(amountText(total, undefined), 'dim')]
  if (draw.isLast) return [piece(amountText(done, total), 'dim')]
  return [...statePieces(progress), ...(draw.width >= minWidthForBar ? [barOf(done / total)] : [])]
}

function statePieces(progress: TaskProgress | undefined): RowPiece[] {
  const state = progress?.state
  return state === undefined ? [] : [piece(state, state === 'healthy' ? 'green' : 'cyan')]
}

/** The text at the right edge: the amount and the remaining time during a transfer, otherwise the duration. */
function rightOf(item: TaskLine | Row, draw: Draw): RowPiece | undefined {
  const { state, done, total, sinceMs, sinceDone } = item.progress ?? {}
  const isRunning = !draw.isLast && item.outcome === 'running'
  if (!isRunning || done === undefined || sinceMs === undefined || sinceDone === undefined) return timeOf(item, draw)
  if (total === undefined) return piece(amountText(done, total), 'dim')
  // After the upload, the state of the member is more useful than the number of bytes.
  if (done >= total && state !== undefined) return timeOf(item, draw)
  return piece(remainingText({ done, total, sinceMs, sinceDone }, draw.nowMs), 'dim')
}

type MeasuredProgress = Required<Omit<TaskProgress, 'state'>>

/**
 * The amount with the remaining time. From 99% on, `finishing` stands for the unknown time in which the host unpacks
 * and checks the files.
 */
function remainingText(progress: MeasuredProgress, nowMs: number): string {
  const remainingMs = estimatedMsLeft(progress, nowMs)
  if (remainingMs !== undefined) return `${amountText(progress.done, progress.total)}, ${secondsText(remainingMs)} left`
  return progress.done >= progress.total * 0.99
    ? `${amountText(progress.total, undefined)}, finishing`
    : amountText(progress.done, progress.total)
}

/** Hides the duration of a running step for the first three seconds. */
function timeOf(span: { startedAtMs?: number; endedAtMs?: number }, draw: Draw): RowPiece | undefined {
  if (span.startedAtMs === undefined) return undefined
  if (span.endedAtMs !== undefined) return piece(durationText(span.endedAtMs - span.startedAtMs), 'dim')
  const seconds = Math.floor((draw.nowMs - span.startedAtMs) / 1000)
  return seconds < 3 ? undefined : piece(secondsText(seconds * 1000), 'dim')
}

const barWidth = 20

function barOf(share: number): RowPiece {
  const filled = Math.round(Math.min(1, Math.max(0, share)) * barWidth)
  return { text: '━'.repeat(filled).padEnd(barWidth, '─'), style: 'bar' }
}
