import type { RunEvent } from '../engine/events.ts'
import type { Colors } from './colors.ts'
import { diffLines, diffPrinter } from './diff.ts'
import { asksForChanges, phraseOf } from './phrases.ts'
import type { Renderer } from './renderer.ts'
import { summaryLines } from './summary.ts'
import { clean, cleanLine } from './text.ts'

type Progress = Extract<RunEvent, { type: 'progress' }>

const numbersEveryMs = 10_000

/** The output for logs and pipes: one line with the time for each event. */
export function plainRenderer(
  write: (text: string) => void,
  options: { colors: Colors; verbose: boolean; now?: () => number },
): Renderer {
  const { colors, verbose, now = Date.now } = options
  const lastShown = new Map<string, { atMs: number; state: string | undefined }>()
  const printDiffs = diffPrinter(colors, 200)
  let command = ''

  function print(text: string): void {
    const time = new Date(now()).toISOString().replace(/\.\d+Z$/, 'Z')
    write(`${colors.dim(time)} ${text}\n`)
  }

  /** Always shows a new state, but bytes and changed numbers within a state only every ten seconds. */
  function isNews({ id, state }: Progress): boolean {
    const last = lastShown.get(id) ?? { atMs: now(), state: undefined }
    const hasNewWords = state !== undefined && wordsIn(state) !== wordsIn(last.state ?? '')
    const hasChanged = state === undefined || state !== last.state
    const due = hasNewWords || (hasChanged && now() - last.atMs >= numbersEveryMs)
    if (due || !lastShown.has(id)) lastShown.set(id, { atMs: now(), state })
    return due
  }

  return {
    emit(event) {
      if (event.type === 'run-begin') command = event.command
      if (event.type === 'run-end') {
        if (asksForChanges(command)) for (const line of summaryLines(event.exitCode, event.summary, colors)) print(line)
        return
      }
      if (event.type === 'progress' && !isNews(event)) return
      if (event.type === 'command' && !verbose) return
      const phrase = phraseOf(event)
      if (phrase === undefined) return
      print(colored(event, cleanLine(phrase), colors))
      const lines =
        event.type === 'change-begin'
          ? printDiffs([event])
          : event.type === 'note' && event.diff !== undefined
            ? diffLines(event.diff, colors, 200)
            : []
      for (const line of lines) write(`  ${line}\n`)
      if (event.type === 'note') for (const line of event.lines ?? []) write(`${clean(line)}\n`)
    },
    aside: (work) => work(),
    close: () => Promise.resolve(),
  }
}

function wordsIn(state: string): string {
  return state.replaceAll(/\d+/g, '')
}

function colored(event: RunEvent, phrase: string, colors: Colors): string {
  if (event.type === 'warning') return colors.yellow(phrase)
  if ('outcome' in event && event.outcome === 'failed') return colors.red(phrase)
  if (event.type === 'command' || event.type === 'progress') return colors.dim(phrase)
  if (event.type === 'stage-begin') return colors.bold(phrase)
  return phrase
}
