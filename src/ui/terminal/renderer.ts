import type { RunEvent } from '#engine/events.ts'
import type { Colors } from '../colors.ts'
import { diffLines, diffPrinter } from '../diff.ts'
import { fit } from '../fit.ts'
import { endsWithSummary, showsDiffs } from '../phrases.ts'
import type { Renderer } from '../renderer.ts'
import { summaryLines } from '../summary.ts'
import { clean, cleanLine } from '../text.ts'
import { countText } from '../units.ts'
import { isEmpty, newBlock, takeFinished, type Block } from './block.ts'
import { startLive, type Live } from './live.ts'
import { updateBlock } from './update-block.ts'
import { view } from './view.ts'

export interface Terminal {
  /** The stream for the live view: stderr. */
  stream: NodeJS.WriteStream
  /** stdout, which may be the same terminal. */
  other: NodeJS.WriteStream
  colors: Colors
}

/**
 * Shows the events of a run on a terminal. A run consists of stages. The current one is shown in a live view, which is
 * redrawn from the events that `block` has collected. A finished stage is printed above it for good, in one or two
 * lines.
 */
export function terminalRenderer({ stream, other, colors }: Terminal): Renderer {
  let block = newBlock(Date.now())
  let live: Live | undefined
  let command = ''
  let hasRunEnded = false
  const printDiffs = diffPrinter(colors, maxDiffLines)
  // Output and questions use the terminal one after the other, in the order of their events.
  let queue: Promise<unknown> = Promise.resolve()

  /** `isLast` is true for the final form of a block, which is printed for good. */
  function render(shownBlock: Block, isLast: boolean): string[] {
    return view(shownBlock, { columns: stream.columns, rows: stream.rows, nowMs: Date.now(), colors, isLast })
  }

  function fitted(line: string): string {
    return fit(line, stream.columns)
  }

  /** Waits for earlier output, hides the live view during `work`, and shows it again. */
  function withoutLiveView<T>(work: () => Promise<T>): Promise<T> {
    const result = queue.then(async () => {
      live?.stop()
      live = undefined
      const done = await work()
      if (!hasRunEnded) live = startLive(stream, other, () => render(block, false))
      return done
    })
    queue = result.catch(() => {})
    return result
  }

  /** Prints lines permanently above the live view. */
  function print(lines: string[]): void {
    if (lines.length === 0) return
    void withoutLiveView(() => Promise.resolve(stream.write(`${lines.join('\n')}\n`)))
  }

  /** Prints the current block for good, and continues with `next`. */
  function finishBlock(next: Block): void {
    const finished = block
    // `lost` has the unreachable hosts that were shown already. Carry it over, so that they are not shown again.
    block = { ...next, lost: finished.lost }
    if (!isEmpty(finished)) print(render(finished, true))
  }

  function onEvent(event: RunEvent): void {
    const nowMs = Date.now()
    switch (event.type) {
      case 'run-begin':
        command = event.command
        return print(endsWithSummary(command) ? [heading(event, colors), ''] : [])
      case 'stage-begin':
        return finishBlock(newBlock(nowMs, event.stage))
      case 'stage-end':
        updateBlock(block, event, nowMs)
        return finishBlock(newBlock(nowMs))
      case 'run-end':
        hasRunEnded = true
        finishBlock(newBlock(nowMs))
        return print(
          endsWithSummary(command) ? ['', ...summaryLines(event.exitCode, event.summary, colors).map(fitted)] : [],
        )
      case 'change-begin':
        updateBlock(block, event, nowMs)
        if (event.diff === undefined || !showsDiffs(command)) return
        return print([`${colors.bold(cleanLine(event.host))} ${cleanLine(event.what)}`, ...printDiffs([event]), ''])
      case 'note':
        if (event.lines !== undefined) return print([fitted(cleanLine(event.message)), ...event.lines.map(clean), ''])
        if (event.diff === undefined) return updateBlock(block, event, nowMs)
        return print([fitted(cleanLine(event.message)), ...diffLines(event.diff, colors, maxDiffLines), ''])
      default:
        updateBlock(block, event, nowMs)
    }
  }

  return {
    emit: onEvent,
    aside(work) {
      // `work` asks the user a question, which hides the live view. The answer may depend on the results in that view,
      // so print them first.
      print(render(takeFinished(block), true))
      return withoutLiveView(work)
    },
    async close() {
      hasRunEnded = true
      finishBlock(newBlock(Date.now()))
      await withoutLiveView(() => Promise.resolve())
    },
  }
}

const maxDiffLines = 60

function heading(event: Extract<RunEvent, { type: 'run-begin' }>, colors: Colors): string {
  const facts = [event.cluster, `etcd ${event.version}`, countText(event.nodes.length, 'host')]
  return `${colors.bold(`etcd-deploy ${cleanLine(event.command)}`)}  ${colors.dim(cleanLine(facts.join(' · ')))}`
}
