import type { RunEvent } from '#engine/events.ts'
import type { Colors } from '../colors.ts'
import { diffLines, diffPrinter } from '../diff.ts'
import { asksForChanges, showsDiffs } from '../phrases.ts'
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

/** A live view of the current stage. Finished stages remain above it in one or two lines. */
export function terminalRenderer({ stream, other, colors }: Terminal): Renderer {
  let block = newBlock(Date.now())
  let live: Live | undefined
  let command = ''
  let isOver = false
  const printDiffs = diffPrinter(colors, 60)
  // Output and questions use the terminal one after the other, in the order of their events.
  let turn: Promise<unknown> = Promise.resolve()

  function picture(of: Block, isLast: boolean): string[] {
    return view(of, { columns: stream.columns, rows: stream.rows, nowMs: Date.now(), colors, isLast })
  }

  function inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = turn.then(async () => {
      await live?.stop()
      live = undefined
      const done = await work()
      if (!isOver) live = startLive(stream, other, () => picture(block, false))
      return done
    })
    turn = result.catch(() => {})
    return result
  }

  /** Prints lines permanently above the live view. */
  function print(lines: string[]): void {
    if (lines.length === 0) return
    void inTurn(() => Promise.resolve(stream.write(`${lines.join('\n')}\n`)))
  }

  function finishBlock(next: Block): void {
    const finished = block
    block = { ...next, lost: finished.lost }
    if (!isEmpty(finished)) print(picture(finished, true))
  }

  function onEvent(event: RunEvent): void {
    const nowMs = Date.now()
    switch (event.type) {
      case 'run-begin':
        command = event.command
        return print(asksForChanges(command) ? [heading(event, colors), ''] : [])
      case 'stage-begin':
        return finishBlock(newBlock(nowMs, event.stage))
      case 'stage-end':
        updateBlock(block, event, nowMs)
        return finishBlock(newBlock(nowMs))
      case 'run-end':
        isOver = true
        finishBlock(newBlock(nowMs))
        return print(asksForChanges(command) ? ['', ...summaryLines(event.exitCode, event.summary, colors)] : [])
      case 'change-begin':
        updateBlock(block, event, nowMs)
        if (event.diff === undefined || !showsDiffs(command)) return
        return print([`${colors.bold(cleanLine(event.host))} ${cleanLine(event.what)}`, ...printDiffs([event]), ''])
      case 'note':
        if (event.lines !== undefined) return print([cleanLine(event.message), ...event.lines.map(clean), ''])
        if (event.diff === undefined) return updateBlock(block, event, nowMs)
        return print([cleanLine(event.message), ...diffLines(event.diff, colors, 60), ''])
      default:
        updateBlock(block, event, nowMs)
    }
  }

  return {
    emit: onEvent,
    aside(work) {
      // A question hides the live view, but its answer may depend on the results there.
      print(picture(takeFinished(block), true))
      return inTurn(work)
    },
    async close() {
      isOver = true
      finishBlock(newBlock(Date.now()))
      await inTurn(() => Promise.resolve())
    },
  }
}

function heading(event: Extract<RunEvent, { type: 'run-begin' }>, colors: Colors): string {
  const facts = [event.cluster, `etcd ${event.version}`, countText(event.nodes.length, 'host')]
  return `${colors.bold(`etcd-deploy ${cleanLine(event.command)}`)}  ${colors.dim(cleanLine(facts.join(' · ')))}`
}
